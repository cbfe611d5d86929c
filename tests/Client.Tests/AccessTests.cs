using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <summary>Tokens and CA files: what is sent where, and what is refused.</summary>
public sealed class AccessTests
{
    [Theory]
    [InlineData("https://a:1/k", "Bearer secret")]
    [InlineData("http://a:1/k", null)]
    public void A_token_is_sent_over_TLS_only(string url, string? expected)
    {
        using var message = new HttpRequestMessage(HttpMethod.Get, url);
        new Access(Token: "secret").Authorize(message);
        Assert.Equal(expected, message.Headers.Authorization?.ToString());
    }

    [Theory]
    [InlineData("secret", "https://a:1", null)]
    [InlineData("secret", "a:1", "Token is sent over TLS only: write https:// before 'a:1'.")]
    [InlineData("", "https://a:1", "Token is not a token: it must be printable ASCII without spaces")]
    [InlineData("a b", "https://a:1", "Token is not a token: it must be printable ASCII without spaces")]
    public void A_token_that_could_not_be_sent_or_would_be_readable_is_refused(
        string token, string node, string? problem)
    {
        var options = new OrleansKvHttpOptions { Token = token };
        options.Nodes.Add("https://b:1");
        options.Nodes.Add(node);
        var e = Record.Exception(() => new HttpKeyValueClient(options).Dispose());
        if (problem is null) Assert.Null(e);
        else Assert.Contains(problem, Assert.IsType<ArgumentException>(e).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "has no certificate")]
    [InlineData("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n", "cannot be used")]
    public void A_CA_file_without_a_certificate_is_refused_by_name(string content, string problem)
    {
        var path = Path.Combine(Path.GetTempPath(), $"{Guid.NewGuid():N}.pem");
        File.WriteAllText(path, content);
        try
        {
            var dialer = new Dialer(Poll.Patience);
            var e = Assert.Throws<IOException>(() => new ClientTls(path, Access.None, dialer));
            Assert.StartsWith($"The CA file {path} {problem}", e.Message, StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(path);
        }
    }
}
