using System.Buffers;
using System.Net.Http.Headers;
using System.Text;
using OrleansKv.Backups;

namespace OrleansKv.Engine.Tests;

/// <summary>Requests that are repeated over HTTP with only their Idempotency-Key, at three real replicas.</summary>
/// <remarks>docs/retries.md; rules R180 to R183.</remarks>
public sealed class PlainRepeatTests : ThreeEngines
{
    private const string Admin = "admin";
    private const string Policy = "/_/history/policies?prefix=config/";

    private static readonly HttpClient Http = new();

    private ApiServer[] _servers = [];
    private int _sent;

    protected override bool HasTokens => true;

    public override async Task InitializeAsync()
    {
        await base.InitializeAsync();
        _servers = [.. Engines.Select(engine => new ApiServer(engine) { DisposesEngine = false })];
        await Task.WhenAll(_servers.Select(server => server.StartAsync()));
        await Poll.UntilAsync("the token is created", async () => (await Engines[0].Access.CreateAsync(
            Anyone, new(Admin, MemorySystem.HashOf(Admin), Role.Admin), default)).Value is Outcome.Committed);
    }

    protected override async Task StopAsync()
    {
        foreach (var server in _servers) await server.DisposeAsync();
        await base.StopAsync();
    }

    [Fact, Tier(2)]
    public async Task Every_change_gets_its_first_answer_after_later_writes_and_a_restart_of_all_nodes()
    {
        const string Twice = """{"op":"increment","key":"k"},{"op":"increment","key":"k"}""";
        Request[] requests =
        [
            new("DELETE", "/k"),
            new("PUT", "/k", """{"value":1}"""),
            new("POST", "/k?op=increment"),
            new("POST", "/k?op=touch&ttl=900"),
            new("PUT", "/k?ifNoneMatch=*", """{"value":2}"""),
            new("POST", "/_/batch", $$"""{"operations":[{{Twice}}]}"""),
            new("POST", "/_/txn", $$"""{"then":[{{Twice}},{"op":"get","key":"k"},{"op":"get","key":"none"}]}"""),
            new("POST", "/_/txn", $$"""{"if":[{"key":"k","ifNoneMatch":"*"}],"then":[{{Twice}}]}"""),
            new("POST", "/_/txn", """{"then":[{"op":"put","key":"k","value":3,"ifNoneMatch":"*"}]}"""),
            new("POST", "/k?op=getdel"),
            new("POST", "/_/apps/shop/k?op=increment"),
            new("POST", "/_/apps/shop/text?op=append") { Bytes = [1, 2] },
            new("POST", "/_/push?prefix=jobs/", """{"value":4}"""),
            new("POST", "/_/take?prefix=jobs/"),
        ];
        var first = new List<string>();
        foreach (var request in requests) first.Add(await SendAsync(request));
        Assert.Equal(
            "404 201 200 200 412 200 200 200 412 200 201 201 201 200",
            string.Join(' ', first.Select(text => text[..3])));

        foreach (var counter in new[] { "/k", "/_/apps/shop/k" })
            for (var i = 0; i <= Limits.AppliedChanges; i++)
                await SendAsync(new("POST", $"{counter}?op=increment") { Key = null });
        for (var i = 0; i <= Limits.AppliedChanges; i++)
            await SendAsync(new("POST", "/_/apps/shop/text?op=append") { Key = null, Bytes = [3] });
        await StopAsync();
        await InitializeAsync();
        var before = await SendAsync(new("GET", "/k"));
        foreach (var (request, answer) in requests.Zip(first)) Assert.Equal(answer, await SendAsync(request));
        Assert.Equal(before, await SendAsync(new("GET", "/k")));
    }

    [Fact]
    public async Task Concurrent_repeats_through_all_nodes_are_applied_once_and_get_one_answer()
    {
        Request[] requests = [.. Enumerable.Range(0, 40).Select(_ => new Request("POST", "/k?op=increment"))];
        var answers = await Task.WhenAll(requests.Select(
            request => Task.WhenAll(_servers.Select(_ => SendAsync(request)))));
        foreach (var (request, same) in requests.Zip(answers))
            Assert.Equal(Assert.Single(same.Distinct()), await SendAsync(request));
        Assert.Contains("\"value\":40,", await SendAsync(new("GET", "/k")));
    }

    [Fact]
    public async Task A_rejected_request_may_be_corrected_under_its_key_but_an_applied_one_may_not()
    {
        var rejected = new Request("PUT", "/k?ifMatch=*", """{"value":1}""");
        Assert.StartsWith("412", await SendAsync(rejected));
        Assert.StartsWith("201", await SendAsync(rejected with { Target = "/k" }));
        Assert.StartsWith("412", await SendAsync(rejected));
        Assert.StartsWith("422", await SendAsync(rejected with { Target = "/k", Body = """{"value":2}""" }));
        Assert.StartsWith("201", await SendAsync(rejected with { Target = "/other" }));
    }

    [Fact]
    public async Task A_late_command_undoes_no_later_write()
    {
        var records = new ArrayBufferWriter<byte>();
        var entry = new BackupItem.Entry(Key.From("saved"), Value.FromText("old"), 1, 0);
        BackupCodec.Write(records, entry);
        BackupCodec.Write(records, new BackupItem.End(default(BackupTotals).With(entry), 0));
        Request[] commands =
        [
            new("POST", "/_/restore") { Bytes = records.WrittenMemory.ToArray() },
            new("POST", "/_/delete?prefix=k"),
            new("POST", "/clear"),
            new("POST", "/clear?floor=500"),
        ];
        var first = new List<string>();
        foreach (var command in commands) first.Add(await SendAsync(command));
        Assert.Equal("200 200 204 204", string.Join(' ', first.Select(text => text[..3])));

        await SendAsync(new("PUT", "/k", """{"value":1}"""));
        foreach (var (command, answer) in commands.Zip(first)) Assert.Equal(answer, await SendAsync(command));
        Assert.StartsWith("200", await SendAsync(new("GET", "/k")));
        Assert.StartsWith("404", await SendAsync(new("GET", "/saved")));
    }

    /// <summary>Another attempt is answered, and its client writes, after this one has looked for an answer.</summary>
    [Fact]
    public async Task A_range_delete_that_is_overtaken_by_another_attempt_stops()
    {
        var id = Engines[0].Ids.Next();
        var (slow, fast) = (Engines[0].ReceiptOf(id)!, Engines[1].ReceiptOf(id)!);
        Assert.True(await slow.RefreshAsync() && await fast.FinishAsync(Value.FromText("done")));
        await SendAsync(new("PUT", "/k", """{"value":1}"""));
        await Engines[0].DeleteRangeAsync(Anyone with { Command = slow }, new() { Prefix = "k" }, null, default);
        Assert.StartsWith("200", await SendAsync(new("GET", "/k")));
    }

    [Fact]
    public async Task A_late_command_neither_revives_nor_revokes_a_token()
    {
        var token = $$"""{"name":"web","hash":"{{MemorySystem.HashOf("web")}}","role":"read"}""";
        Request create = new("POST", "/_/tokens", token), revoke = new("DELETE", "/_/tokens?name=web");
        var tooEarly = revoke with { Key = "too early" };
        Assert.StartsWith("404", await SendAsync(tooEarly));
        Assert.StartsWith("201", await SendAsync(create));
        Assert.StartsWith("404", await SendAsync(tooEarly));
        Assert.StartsWith("204", await SendAsync(revoke));
        Assert.StartsWith("201", await SendAsync(create));
        Assert.DoesNotContain("web", await SendAsync(new("GET", "/_/tokens")));

        Assert.StartsWith("201", await SendAsync(create with { Key = "again" }));
        Assert.StartsWith("204", await SendAsync(revoke));
        Assert.Contains("web", await SendAsync(new("GET", "/_/tokens")));
    }

    [Fact, Tier(2)]
    public async Task A_late_command_neither_changes_a_policy_nor_purges_later_revisions()
    {
        Request[] commands =
        [
            new("PUT", $"{Policy}&count=1"),
            new("DELETE", "/_/history?name=config/a"),
            new("DELETE", "/_/histories?prefix=config/"),
            new("DELETE", Policy),
        ];
        var first = new List<string>();
        foreach (var command in commands) first.Add(await SendAsync(command));
        Assert.Equal("204 200 200 204", string.Join(' ', first.Select(text => text[..3])));

        await SendAsync(new("PUT", $"{Policy}&count=9"));
        for (var i = 0; i < 3; i++) await SendAsync(new("PUT", "/config/a", """{"value":1}"""));
        foreach (var (command, answer) in commands.Zip(first)) Assert.Equal(answer, await SendAsync(command));
        var history = await Engines[0].GetHistoryAsync(Anyone, Key.From("config/a"), default);
        Assert.Equal(3, history.OrThrow().Revisions.Count);
    }

    /// <summary>Sends a request to the nodes in turn, until one gives a final answer.</summary>
    /// <returns>The status, the ETag and the body of the response.</returns>
    private async Task<string> SendAsync(Request request)
    {
        var answer = "";
        await Poll.UntilAsync($"{request} is answered", async () =>
        {
            var url = $"http://{_servers[Interlocked.Increment(ref _sent) % _servers.Length].Address}{request.Target}";
            using var message = new HttpRequestMessage(HttpMethod.Parse(request.Method), url);
            message.Headers.Authorization = new AuthenticationHeaderValue("Bearer", Admin);
            if (request.Key is { } key) message.Headers.Add("Idempotency-Key", key);
            if (request.Body is { } json) message.Content = new StringContent(json, Encoding.UTF8, Value.Json);
            if (request.Bytes is { } bytes) message.Content = new ByteArrayContent(bytes);
            using var response = await Http.SendAsync(message);
            answer = $"{(int)response.StatusCode} {response.Headers.ETag} {await response.Content.ReadAsStringAsync()}";
            return (int)response.StatusCode is not (429 or 503 or 504);
        });
        return answer;
    }

    private sealed record Request(string Method, string Target, string? Body = null)
    {
        public string? Key { get; init; } = $"{Guid.NewGuid()}";

        public byte[]? Bytes { get; init; }
    }
}
