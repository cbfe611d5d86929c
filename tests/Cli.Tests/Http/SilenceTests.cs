using System.Net;
using System.Text.Json;
using OrleansKv.Cli.Http;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Tests.Http;

/// <summary>Codes tell why a node sent no status, however its message is worded.</summary>
public sealed class SilenceTests
{
    private static readonly Server A = new("A", "http://127.0.0.1:24000");

    [Theory]
    [InlineData(401, "no-token", "Reworded.", SilenceKind.RefusesCaller)]
    [InlineData(401, "wrong-token", "Reworded.", SilenceKind.RefusesCaller)]
    [InlineData(503, "unavailable", "Reworded.", SilenceKind.CannotCheckToken)]
    [InlineData(421, "wrong-host", "Send a token", SilenceKind.Other)]
    [InlineData(503, "overloaded", "No majority", SilenceKind.Other)]
    [InlineData(503, "overloaded", "connection refused", SilenceKind.Other)]
    public async Task The_type_of_a_problem_decides(int status, string type, string detail, object kind) =>
        Assert.Equal(kind, (await OfAsync(status, new { type = $"urn:orleanskv:{type}", detail })).Kind);

    [Theory]
    [InlineData(200)]
    [InlineData(502)]
    public async Task Another_program_or_a_proxy_is_not_a_node(int status) =>
        Assert.Equal(SilenceKind.NotANode, (await OfAsync(status, "Hello")).Kind);

    [Theory]
    [InlineData("restoring", 7, "restoring, 7 %")]
    [InlineData("converting", "many", "converting, 0 %")]
    [InlineData("of-a-later-release", 7, null)]
    public async Task The_code_of_an_opening_store_overrules_the_text(string problemCode, object percent, string? shown)
    {
        var problem = new { type = "urn:orleanskv:not-ready", detail = "A is converting, 40 %", problemCode, percent };
        Assert.Equal(shown, (await OfAsync(503, problem)).Conversion);
    }

    [Theory]
    [InlineData(FailureCause.ConnectionRefused, "reworded", "A is down")]
    [InlineData(FailureCause.ForeignServer, "reworded", "A: reworded")]
    [InlineData(FailureCause.NotServing, "A is busy.", "A does not serve (it is busy)")]
    [InlineData(FailureCause.Other, "connection refused", "A did not answer (connection refused)")]
    public void The_notice_of_a_failover_goes_by_the_cause(object cause, string why, string said)
    {
        using var output = new StringWriter();
        var (notices, b) = (new FailoverNotices(output), A with { Name = "B" });
        notices.Failed(A, why, (FailureCause)cause);
        notices.Answered([A, b], b);
        Assert.Equal($"{said}; B answered", $"{output}".TrimEnd());
    }

    private static async Task<Silence> OfAsync(int status, object body)
    {
        using var node = new FixedAnswer((HttpStatusCode)status, JsonSerializer.Serialize(body));
        using var attempts = new Attempts(TimeProvider.System, node);
        return Silence.Of(await attempts.TryAsync(A, new(HttpMethod.Get, "/_/cluster"), Poll.Patience, default));
    }

    private sealed class FixedAnswer(HttpStatusCode status, string body) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage(status) { Content = new StringContent(body) });
    }
}
