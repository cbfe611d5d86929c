using System.Net;
using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Client.Tests;

/// <summary>Which token a client sends while its token file changes.</summary>
/// <remarks>docs/certificates.md, Rotating a token.</remarks>
public sealed class TokenFileTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly FakeTimeProvider _time = new();
    private readonly List<string> _warnings = [];
    private readonly TokenHandler _node = new();
    private readonly HttpMessageInvoker _client;

    public TokenFileTests()
    {
        Write("old\n");
        _client = new(new TokenFileHandler(_node, new(_folder["token"]), _time, _warnings.Add));
    }

    public void Dispose()
    {
        _client.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_refusal_makes_the_client_read_the_file_immediately()
    {
        Write("\uFEFFnew\r\n");
        Assert.Equal("old new OK", await SendAsync(valid: "new"));
        Assert.Equal("new OK", await SendAsync(valid: "new"));
    }

    [Fact]
    public async Task The_old_token_stands_in_for_a_short_while_until_the_node_knows_the_new_one()
    {
        Write("new");
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal("new old OK", await SendAsync(valid: "old"));
        _time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal("new Unauthorized", await SendAsync(valid: "old"));
    }

    [Fact]
    public async Task An_unusable_file_is_reported_once_and_the_last_token_stays_in_use()
    {
        Write("two secrets");
        for (var i = 0; i < 2; i++)
        {
            _time.Advance(TimeSpan.FromMinutes(1));
            Assert.Equal("old OK", await SendAsync(valid: "old"));
        }
        Assert.DoesNotContain("secrets", Assert.Single(_warnings));
    }

    [Fact]
    public async Task No_token_follows_a_redirect()
    {
        Write("new");
        _node.RedirectsTo = new("https://elsewhere.invalid/");
        Assert.Equal("old Unauthorized", await SendAsync(valid: "new"));
    }

    [Theory]
    [InlineData("a:1", null, "TokenFile is sent over TLS only"), InlineData("https://a:1", "t", "both set")]
    public void A_token_file_needs_TLS_and_excludes_a_token(string node, string? token, string problem)
    {
        var options = new OrleansKvHttpOptions { Nodes = { node }, Token = token, TokenFile = _folder["token"] };
        Assert.Contains(problem, Assert.Throws<ArgumentException>(() => new HttpKeyValueClient(options)).Message);
    }

    private void Write(string text) => File.WriteAllText(_folder["token"], text);

    /// <returns>The tokens that were sent, and the final status.</returns>
    private async Task<string> SendAsync(string valid)
    {
        _node.Valid = valid;
        _node.Seen.Clear();
        using var request = new HttpRequestMessage(HttpMethod.Get, "https://a:1/k");
        using var response = await _client.SendAsync(request, CancellationToken.None);
        return $"{string.Join(' ', _node.Seen)} {response.StatusCode}";
    }

    private sealed class TokenHandler : HttpMessageHandler
    {
        public string Valid { get; set; } = "";

        public Uri? RedirectsTo { get; set; }

        public List<string?> Seen { get; } = [];

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Seen.Add(request.Headers.Authorization?.Parameter);
            request.RequestUri = RedirectsTo ?? request.RequestUri;
            var status = Seen[^1] == Valid ? HttpStatusCode.OK : HttpStatusCode.Unauthorized;
            return Task.FromResult(new HttpResponseMessage(status));
        }
    }
}
