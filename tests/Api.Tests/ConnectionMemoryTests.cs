using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests;

/// <summary>The memory that connections hold outside of admitted requests.</summary>
/// <remarks>docs/internals/admission.md, Memory budgets.</remarks>
public sealed class ConnectionMemoryTests : ApiTest
{
    private const string Head = "GET /k HTTP/1.1\r\nHost: localhost\r\n";

    private static readonly string LongHeader = $"X: {new string('x', 20_000)}\r\n";

    private ByteBudget Budget => Node.Engine.Admission.Connections;

    [Theory]
    [InlineData("")]
    [InlineData("\r\n")]
    public async Task Long_headers_are_charged_until_their_connection_closes(string end)
    {
        using (await SlowClient.SendAsync(Node, Head + LongHeader + end))
            await Poll.UntilAsync("they are charged", () => Budget.Used >= 2 * LongHeader.Length);
        await Poll.UntilAsync("they are released", () => Budget.Used == 0);
    }

    [Theory]
    [InlineData("")]
    [InlineData("\r\n")]
    public async Task Long_headers_are_refused_if_there_is_no_memory(string end)
    {
        Budget.Take(MemoryLimit.HeapBytes);
        Assert.Equal(503, (await Node.RawAsync(Head + LongHeader + end)).Status);
    }

    [Fact]
    public async Task The_trailers_that_may_follow_an_unread_body_are_charged()
    {
        using (await SlowClient.SendAsync(Node, Head + "Transfer-Encoding: chunked\r\n\r\n0\r\n" + LongHeader))
            await Poll.UntilAsync("they are charged", () => Budget.Used >= 2 * LongHeader.Length);
        await Poll.UntilAsync("they are released", () => Budget.Used == 0);
    }

    [Fact]
    public async Task Ordinary_requests_and_their_bodies_need_none_of_it()
    {
        Budget.Take(MemoryLimit.HeapBytes);
        var body = new byte[200_000];
        (await PutAsync("/k", Bytes(body))).Is(201);
        (await PutAsync("/k", Bytes(body), ("Transfer-Encoding", "chunked"))).Is(200);
        (await PutAsync("/k", Bytes(body), ("If-Match", "nonsense"))).Is(400); // the body is left unread
        (await GetAsync("/k")).Is(200);
        (await GetAsync("/_/health/ready")).Is(200);
    }

    [Fact]
    public async Task A_large_response_that_is_exempt_from_admission_is_refused_if_there_is_no_memory()
    {
        const string Request = "GET /_/openapi.json HTTP/1.1\r\nHost: localhost\r\n\r\n";
        Assert.Equal(200, (await Node.RawAsync(Request)).Status);
        await Poll.UntilAsync("it is released", () => Budget.Used == 0);
        Budget.Take(MemoryLimit.HeapBytes);
        Assert.Equal(503, (await Node.RawAsync(Request)).Status);
    }
}
