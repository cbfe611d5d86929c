using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests.Security;

/// <summary>The log says who changed the cluster itself.</summary>
/// <remarks>docs/troubleshooting.md, Log messages: event 200.</remarks>
public sealed class AuditTests : SecuredTest
{
    [Fact]
    public async Task A_method_that_a_path_does_not_take_is_not_logged()
    {
        foreach (var path in new[] { "/", "/_/health/ready", "/_/cluster", "/_/unknown" })
            await SendAsync("admin", "OPTIONS", path);
        await SendAsync("admin", "POST", "/_/health/live");
        Assert.Empty(Node.Log.Audit);
    }

    [Fact]
    public async Task What_needs_an_admin_is_logged_with_the_name_of_the_token()
    {
        await SendAsync("admin", "POST", "/_/cluster?replace=C");
        await SendAsync("admin", "DELETE", "/_/tokens?name=n%6Fne");
        Assert.Equal(
            [
                "Requested by token admin at 127.0.0.1: POST /_/cluster?replace=C",
                "Requested by token admin at 127.0.0.1: DELETE /_/tokens?name=n%6Fne",
            ],
            Node.Log.Audit);
    }

    [Fact]
    public async Task Neither_reads_nor_changes_of_keys_nor_refused_requests_are_logged()
    {
        await SendAsync("admin", "GET", "/_/tokens");
        await SendAsync("admin", "PUT", "/k", Json("""{"value":1}"""));
        await SendAsync("writer", "POST", "/clear");
        await SendAsync(null, "POST", "/clear");
        Assert.Empty(Node.Log.Audit);
    }

    [Fact]
    public async Task A_restore_is_logged_once_and_again_after_a_pause_of_a_minute()
    {
        for (var part = 0; part < 3; part++) await RestoreAsync();
        Assert.Single(Node.Log.Audit);
        Time.Advance(TimeSpan.FromSeconds(59));
        await RestoreAsync();
        Assert.Single(Node.Log.Audit);
        Time.Advance(TimeSpan.FromSeconds(1));
        await RestoreAsync();
        Assert.Equal(2, Node.Log.Audit.Count);
        await SendAsync("admin", "POST", "/_/cluster?replace=C");
        Assert.Equal(3, Node.Log.Audit.Count);
    }

    [Fact]
    public async Task Without_tokens_the_client_is_anonymous()
    {
        await using var open = await ApiNode.StartAsync(new MemoryStore(Time), View, Time);
        await open.SendAsync("POST", "/clear");
        await open.SendAsync("GET", "/_/cluster");
        await open.SendAsync("PUT", "/k", Json("""{"value":1}"""));
        Assert.Equal(["Requested by an anonymous client at 127.0.0.1: POST /clear"], open.Log.Audit);
    }

    private Task<ApiAnswer> RestoreAsync() => SendAsync("admin", "POST", "/_/restore");
}
