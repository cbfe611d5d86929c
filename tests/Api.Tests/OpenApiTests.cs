using System.Buffers;
using System.Net;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using OrleansKv.Api.Tests.Support;
using OrleansKv.Backups;

namespace OrleansKv.Api.Tests;

/// <summary>
/// The document says what the server does: everything in it happens, and nothing else does.
/// </summary>
public sealed class OpenApiTests : ApiTest
{
    private const string Restore = "/_/restore";

    private static readonly string[] Paths = ["/k", "/_/key?name=k"];

    private readonly ScriptedStore _script = new();

    [Fact]
    public async Task Every_documented_answer_is_given_as_documented()
    {
        foreach (var path in Paths) await ProvokeByRequestsAsync(path);
        await ProvokeByRequestsAsync();
        await ProvokeWatchesAsync();
        await ProvokeTokensAsync();
        await ProvokePushesAsync();
        await ProvokeTakesAsync();
        await ProvokeQueuesAsync();
        await ProvokeFloorsAsync();
        await ProvokeRestoresAsync();
        await ProvokeFoldersAsync();
        await ProvokeTransactionsAsync();
        await ProvokeHistoriesAsync();
        await using var scripted = await ApiNode.StartAsync(_script, View, Clock, metrics: new FixedMetrics());
        await scripted.SendAsync("GET", "/_/metrics");
        foreach (var path in Paths) await ProvokeByResultsAsync(scripted, path);
        await ProvokeByResultsAsync(scripted);
        await using var strict = await ApiNode.StartAsync(_script, View, Clock, l => l.MaxRequestsPerSecond = 1);
        await ProvokeRefusalsAsync(strict);
        Control.Refusal = "No majority answered in time.";
        Control.IsUndecided = true;
        await PostAsync("/_/cluster?replace=C");
        View.Status = View.Status with { Ready = false };
        await GetAsync("/_/health/ready");
        await using var broken = await ApiNode.StartAsync(
            _script, new BrokenView(), Clock, control: new ScriptedControl { IsBroken = true });
        await broken.SendAsync("GET", "/_/cluster");
        await broken.SendAsync("POST", "/_/cluster?replace=C");
        await broken.SendAsync("POST", "/_/verify");
        await broken.SendAsync("GET", "/_/health/ready");

        foreach (var path in "restores cluster apps tokens metrics health/live health/ready openapi.json".Split(' '))
            await GetAsync($"/_/{path}?other");
        await GetAsync("/?other");

        Assert.Empty(Contract.Documented.Except(Contract.Seen.Keys));
    }

    [Fact]
    public async Task The_document_and_its_page_come_from_the_node_and_load_nothing()
    {
        var document = (await GetAsync("/_/openapi.json")).Is(200);
        Assert.Equal("3.1.0", document.Json.GetProperty("openapi").GetString());
        var page = (await GetAsync("/_/docs")).Is(200);
        Assert.Equal("text/html; charset=utf-8", page.ContentType);
        foreach (var (operation, _) in Contract.Documented) Assert.Contains($"id=\"{operation}\"", page.Text);
        foreach (var loading in new[] { "src=", "<script", "<link", "@import", "http://", "https://" })
            Assert.DoesNotContain(loading, page.Text);
        Assert.Equal("GET, HEAD", (await DeleteAsync("/_/docs")).Is(405).Header("Allow"));
    }

    [Fact]
    public async Task Every_parameter_is_described_in_the_document_and_on_the_page()
    {
        var document = (await GetAsync("/_/openapi.json")).Json;
        var page = (await GetAsync("/_/docs")).Text.Replace("<code>", "`").Replace("</code>", "`");
        var parameters = document.GetProperty("components").GetProperty("parameters");
        foreach (var parameter in parameters.EnumerateObject())
        {
            var description = parameter.Value.GetProperty("description").GetString()!;
            Assert.Contains(WebUtility.HtmlEncode(description), page);
        }
        string[] facts = ["op=touch sets when", "1 to 1000; default 100", "HEAD works wherever GET does"];
        Assert.All(facts, fact => Assert.Contains(fact, page));
    }

    /// <summary>The parameters and headers in docs/http.md are also in the document.</summary>
    [Theory]
    [InlineData("get", "raw", "consistency", "rev", "Accept", "If-Match", "If-None-Match")]
    [InlineData("head", "raw", "consistency", "rev", "Accept", "If-Match", "If-None-Match")]
    [InlineData(
        "put", "ttl", "raw", "If-Match", "If-None-Match", "Idempotency-Key", "Idempotency-Age", "Idempotency-Receipt")]
    [InlineData("delete", "If-Match", "Idempotency-Key", "Idempotency-Age", "Idempotency-Receipt")]
    [InlineData(
        "post", "op", "by", "ttl", "If-Match", "If-None-Match", "Idempotency-Key", "Idempotency-Age",
        "Idempotency-Receipt")]
    public async Task An_operation_has_the_parameters_that_the_node_looks_at(
        string method, params string[] names)
    {
        var document = (await GetAsync("/_/openapi.json")).Json;
        foreach (var (path, key) in new[] { ("/{key}", "key"), ("/_/key", "name") })
        {
            var parameters = document.GetProperty("paths").GetProperty(path).GetProperty(method)
                .GetProperty("parameters").EnumerateArray()
                .Select(p => Schema.Resolve(document, p).GetProperty("name").GetString());
            Assert.Equal(names.Append(key).Order(), parameters.Order());
        }
    }

    [Fact]
    public async Task An_answer_that_is_not_documented_is_noticed()
    {
        var answer = (await GetAsync("/_/health/live")).Is(200);
        Assert.ThrowsAny<Xunit.Sdk.XunitException>(() => Contract.Check("POST", "/clear", answer));
        Assert.ThrowsAny<Xunit.Sdk.XunitException>(() => Contract.Check("GET", "/_/keys", answer));
    }

    private async Task ProvokeByRequestsAsync(string path)
    {
        var and = path.Contains('?') ? '&' : '?';
        var retry = ("Idempotency-Key", "x" + path);
        await PutAsync(path, "1");
        await PutAsync(path, "2", retry);
        foreach (var method in new[] { "GET", "HEAD" })
        {
            await Node.SendAsync(method, path);
            await Node.SendAsync(method, path, null, ("If-None-Match", "*"));
            await Node.SendAsync(method, path, null, ("If-Match", "\"99\""));
            await Node.SendAsync(method, $"{path}{and}raw=x");
            await Node.SendAsync(method, $"{path}{and}consistency={new string('x', 3000)}");
            await Node.SendAsync(method, path + "absent");
        }
        await PutAsync(path, "3", retry);
        await PutAsync(path, Bytes([1], null), ("If-Match", "x"));
        await PutAsync(path, "1", ("If-Match", "\"99\""));
        await PutAsync(path, Bytes(new byte[Limits.ValueBytes + 1]));
        await PutAsync(path, Bytes([1]), ("Content-Encoding", "gzip"));
        await PutAsync(Reserved(path), "1");
        string[] posts =
            ["op=increment", "op=touch&ttl=9", "op=steal", "op=increment&by=" + new string('1', 3000)];
        foreach (var query in posts) await PostAsync($"{path}{and}{query}");
        await DeleteAsync($"{path}new");
        await PostAsync($"{path}new{and}op=increment");
        await PostAsync($"{path}absent{and}op=touch&ttl=9");
        foreach (var method in new[] { "PUT", "DELETE", "POST" })
            await Node.SendAsync(method, path, null, ("Sec-Fetch-Site", "cross-site"));
        await PostAsync($"{path}{and}op=increment", ("If-Match", "\"99\""));
        await PostAsync($"{path}{and}op=increment", retry);
        await PutAsync(path, "\"word\"");
        await PostAsync($"{path}{and}op=increment");
        await DeleteAsync(path, ("If-Match", "\"99\""));
        await DeleteAsync(path, ("If-Match", "x"));
        await DeleteAsync(path, retry);
        await DeleteAsync(path);
        await DeleteAsync(path);
        await DeleteAsync(path + new string('k', 1100));
    }

    private async Task ProvokeByRequestsAsync()
    {
        string[] reads =
        [
            "/", "/_/keys?values=true", "/_/keys?limit=0", "/_/keys?prefix=" + new string('x', 3000),
            "/_/cluster", "/_/metrics", "/_/apps",
            "/_/health/live", "/_/health/ready", "/_/openapi.json", "/_/docs", "/_/ui",
        ];
        foreach (var target in reads) await GetAsync(target);
        await PostAsync("/_/cluster?replace=C");
        await PostAsync("/_/cluster");
        await PostAsync("/_/cluster?replace=C", ("If-Match", "\"2\""));
        await PostAsync("/_/cluster?replace=C", ("Origin", "null"));
        await PostAsync("/_/verify?rate=1");
        await PostAsync("/_/verify?rate=0");
        await PostAsync("/_/verify", ("Origin", "null"));
        Control.Refusal = "It has its disk.";
        await PostAsync("/_/cluster?replace=C");
        await PostAsync("/_/verify");
        await PostAsync("/clear");
        await PostAsync("/clear", ("If-Match", "*"));
        await PostAsync("/clear", ("Origin", "null"));
        const string Batch = "/_/batch";
        await Node.SendAsync("POST", Batch, Json("""{"operations":[{"op":"get","key":"k"},7]}"""));
        await Node.SendAsync("POST", Batch, Json("{"));
        await Node.SendAsync("POST", Batch, Json("{}"), ("Origin", "null"));
        await Node.SendAsync("POST", Batch, Bytes(new byte[9 * 1024 * 1024], "application/json"));
        await Node.SendAsync("POST", Batch, Text("{}"));
        foreach (var query in new[] { "", "?limit=0", "?prefix=" + new string('x', 3000) })
            await GetAsync("/_/backup" + query);
        await GetAsync($"/_/backup?snapshot&cursor={new OrleansKv.Backups.SnapshotCursor(99, 2, false, "")}");
        var expired = new OrleansKv.Backups.ListingCursor(99, 2, "k").ToText(new("", null, 1));
        await GetAsync($"/_/keys?consistency=snapshot&cursor={expired}");
        var id = ("Idempotency-Key", "x");
        await Node.SendAsync("POST", Restore, Records(), id);
        await Node.SendAsync("POST", Restore, Records());
        (await Node.SendAsync("POST", $"{Restore}?id={Guid.NewGuid()}", Records(), id)).Is(409);
        (await Node.SendAsync("POST", $"{Restore}?id=x", Records(), id)).Is(400);
        await Node.SendAsync("POST", Restore, Records(), id, ("Origin", "null"));
        await Node.SendAsync("POST", Restore, Bytes(new byte[9 * 1024 * 1024]), id);
    }

    private static ByteArrayContent Records()
    {
        var records = new ArrayBufferWriter<byte>();
        var entry = new BackupItem.Entry(Key.From("k"), new("1"u8.ToArray(), Value.Json), 1, 0);
        BackupCodec.Write(records, entry);
        BackupCodec.Write(records, new BackupItem.End(new BackupTotals().With(entry), 1));
        return Bytes(records.WrittenSpan.ToArray());
    }

    private async Task ProvokeTokensAsync()
    {
        var settings = new MemorySystem();
        settings.Add(("admin", Role.Admin, []), ("narrow", Role.Read, ["other/"]));
        await using var node = await ApiNode.StartAsync(_script, View, Clock, system: settings);
        var token = ("Authorization", "Bearer admin");
        var body = $$"""{"name":"web","hash":"{{MemorySystem.HashOf("web")}}","role":"read"}""";
        Task<ApiAnswer> CreateAsync(params (string, string)[] more) =>
            node.SendAsync("POST", "/_/tokens", Json(body), [token, .. more]);
        Task<ApiAnswer> RevokeAsync(string query = "?name=web", params (string, string)[] more) =>
            node.SendAsync("DELETE", "/_/tokens" + query, null, [token, .. more]);
        foreach (var words in Contract.Operations.Select(operation => operation.Replace("{key}", "k").Split(' ')))
        {
            await node.SendAsync(words[0], words[1]);
            await node.SendAsync(words[0], words[1], null, ("Authorization", "Bearer narrow"));
            (await node.SendAsync(words[0], words[1], null, ("Host", "other.example"))).Is(421);
        }
        await CreateAsync();
        await CreateAsync();
        await CreateAsync(("Origin", "null"));
        await node.SendAsync("POST", "/_/tokens", Json("{}"), token);
        await RevokeAsync();
        await RevokeAsync();
        await RevokeAsync("");
        await RevokeAsync("", ("Origin", "null"));
        foreach (var method in new[] { "GET", "POST", "DELETE" })
        {
            var target = method == "DELETE" ? "/_/tokens?name=web" : "/_/tokens";
            var content = method == "POST" ? Json(body) : null;
            await Node.SendAsync(method, target, content); // without tokens
            (settings.IsDown, settings.Failure) = (false, null);
            await node.SendAsync("GET", "/_/tokens", null, token); // so that the token is known
            settings.IsDown = true;
            await node.SendAsync(method, target, method == "POST" ? Json(body) : null, token);
            settings.Failure = new InvalidOperationException();
            await node.SendAsync(method, target, method == "POST" ? Json(body) : null, token);
        }
    }

    private async Task ProvokePushesAsync()
    {
        const string Push = "/_/push?prefix=p/";
        foreach (var text in new[] { "a", "b" })
            await Node.SendAsync("POST", Push, Text(text), ("Idempotency-Key", "x"));
        await PostAsync("/_/push");
        await PostAsync(Push, ("Origin", "null"));
        await Node.SendAsync("POST", Push, Bytes(new byte[2 * 1024 * 1024]));
        await Node.SendAsync("POST", Push, Bytes([1]), ("Content-Encoding", "gzip"));
        await PutAsync("/_sequences/p/", "true");
        await Node.SendAsync("POST", Push, Text("a"));
        var store = new ScriptedStore();
        await using var node = await ApiNode.StartAsync(store, View, Clock, l => l.MaxRequestsPerSecond = 5);
        foreach (var end in new Outcome[]
            { new Outcome.NotApplied("x"), new Outcome.Unknown("x"), new Outcome.InsufficientStorage("x") })
        {
            store.Write = end;
            await node.SendAsync("POST", Push, Text("a"));
        }
        store.Failure = new BadHttpRequestException("slow", StatusCodes.Status408RequestTimeout);
        await node.SendAsync("POST", Push, Text("a"));
        store.Failure = new InvalidOperationException();
        while ((await node.SendAsync("POST", Push, Text("a"))).Status != 429) store.Pages.Clear();
    }

    private async Task ProvokeTakesAsync()
    {
        const string Take = "/_/take?prefix=q";
        await PutAsync("/q", "1");
        foreach (var target in new[] { Take, Take, "/_/take", Take + new string('x', 3000) }) await PostAsync(target);
        await PostAsync(Take, ("Origin", "null"));
        var store = new ScriptedStore { Write = new Outcome.Unknown("x") };
        store.Pages.Enqueue(new([new(Key.From("q"), new(new("1"u8.ToArray(), Value.Json), 1, null))], null));
        store.Pages.Enqueue(new([], null, "x"));
        await using var node = await ApiNode.StartAsync(store, View, Clock, l => l.MaxRequestsPerSecond = 3);
        await node.SendAsync("POST", Take);
        await node.SendAsync("POST", Take);
        store.Failure = new InvalidOperationException();
        while ((await node.SendAsync("POST", Take)).Status != 429) store.Pages.Clear();
    }

    private async Task ProvokeQueuesAsync()
    {
        var memory = new MemoryStore(Clock);
        await using var node = await ApiNode.StartAsync(memory, View, Clock);
        var failing = new ScriptedStore();
        await using var scripted = await ApiNode.StartAsync(failing, View, Clock);
        await using var strict = await ApiNode.StartAsync(failing, View, Clock, l => l.MaxRequestsPerSecond = 1);
        Outcome[] ends = [new Outcome.NotApplied("x"), new Outcome.Unknown("x"), new Outcome.InsufficientStorage("x")];
        var job = new JobKey("q/", JobFolder.Dead, new(1), 1, 1, "job");
        string[] requests =
        [
            "POST /_/claim?prefix=q/", "GET /_/queue?prefix=q/", "GET /_/dead?prefix=q/",
            $"POST /_/ack?receipt={job.Receipt}", $"POST /_/nack?receipt={job.Receipt}",
            $"POST /_/extend?receipt={job.Receipt}", $"POST /_/dead/retry?prefix=q/&id={job.Id}",
            $"DELETE /_/dead?prefix=q/&id={job.Id}",
        ];
        foreach (var (method, target) in requests.Select(request => (request.Split(' ')[0], request.Split(' ')[1])))
        {
            await node.SendAsync("POST", "/clear");
            await node.SendAsync(method, target);
            await node.SendAsync(method, target + "&other");
            await node.SendAsync(method, target + new string('x', 3000));
            await node.SendAsync(method, target, null, ("Origin", "null"));
            foreach (var key in new[] { "q/a", job.Key.Text }) await node.SendAsync("PUT", $"/{key}", Text("a"));
            foreach (var end in ends)
            {
                (memory.BeforeChange, memory.BeforeTransaction) = (_ => end, _ => end);
                await node.SendAsync(method, target);
            }
            (memory.BeforeChange, memory.BeforeTransaction) = (null, null);
            await node.SendAsync(method, target);
            failing.Failure = null;
            failing.Pages.Enqueue(new([], null, "x"));
            if (method == "GET") await scripted.SendAsync(method, target);
            failing.Pages.Clear();
            failing.Failure = new InvalidOperationException();
            await scripted.SendAsync(method, target);
            await Poll.UntilAsync("it is refused", async () => (await strict.SendAsync(method, target)).Status == 429);
        }
    }

    private async Task ProvokeFloorsAsync()
    {
        const string Floor = "/_/floor?revision=1";
        (await PostAsync(Floor)).Is(200);
        foreach (var wrong in new[] { "/_/floor", $"{Floor}x", $"/_/apps/shop{Floor}&cursor=other" })
            (await PostAsync(wrong)).Is(400);
        await PostAsync($"{Floor}&cursor={new string('x', 3000)}");
        await PostAsync(Floor, ("Origin", "null"));
        var store = new ScriptedStore();
        store.Pages.Enqueue(new([], null, "x"));
        await using var node = await ApiNode.StartAsync(store, View, Clock, l => l.MaxRequestsPerSecond = 2);
        while ((await node.SendAsync("POST", Floor)).Status != 429) store.Pages.Clear();
    }

    private async Task ProvokeRestoresAsync()
    {
        const string Restores = "/_/restores";
        var store = new MemoryStore(Clock);
        await using var node = await ApiNode.StartAsync(store, View, Clock);
        await using var strict = await ApiNode.StartAsync(store, View, Clock, l => l.MaxRequestsPerSecond = 1);
        var id = Guid.NewGuid();
        var body = $$"""{"id":"{{id}}","source":"","floor":1,"blocked":[""],"leftOut":[],"dataIds":[]}""";
        (await node.SendAsync("POST", Restores, Json(body))).Is(204);
        (await node.SendAsync("GET", Restores)).Is(200);
        (await node.SendAsync("POST", "/clear")).Is(409);
        (await node.SendAsync("DELETE", $"{Restores}?id={id}")).Is(204);
        (await node.SendAsync("DELETE", $"{Restores}?id={id}&finished")).Is(409);
        (await node.SendAsync("POST", Restores, Json(body))).Is(409);
        (await node.SendAsync("POST", Restores, Json("{}"))).Is(400);
        (await node.SendAsync("DELETE", Restores)).Is(400);
        Func<Outcome>[] outages =
        [
            () => new Outcome.NotApplied("x"), () => new Outcome.Unknown("x"),
            () => throw new InvalidOperationException(),
        ];
        foreach (var method in new[] { "GET", "POST", "DELETE" })
        {
            var target = method == "DELETE" ? $"{Restores}?id={id}" : Restores;
            await node.SendAsync(method, target, null, ("Origin", "null"));
            for (var status = 0; status != 429;) status = (await strict.SendAsync(method, target)).Status;
            foreach (var outage in outages)
            {
                store.Restores.Outage = outage;
                await node.SendAsync(method, target, method == "POST" ? Json(body) : null);
            }
        }
    }

    private async Task ProvokeFoldersAsync()
    {
        const string Folder = "/_/folder?sizes&prefix=f", Delete = "/_/delete?prefix=f";
        var store = new ScriptedStore();
        await using var node = await ApiNode.StartAsync(store, View, Clock);
        await using var strict = await ApiNode.StartAsync(store, View, Clock, l => l.MaxRequestsPerSecond = 1);
        await PutAsync("/f/1", "1");
        foreach (var (method, target) in new[] { ("GET", Folder), ("POST", Delete), ("POST", "/_/backup?keys=1") })
        {
            foreach (var more in new[] { "", "&x", new string('x', 3000) }) await Node.SendAsync(method, target + more);
            await Node.SendAsync(method, target, null, ("Origin", "null"));
            store.Pages.Enqueue(new([], null, "x"));
            foreach (var _ in new[] { 503, 500 }) await node.SendAsync(method, target);
            do store.Pages.Clear();
            while ((await strict.SendAsync(method, target)).Status != 429);
        }
        foreach (var end in new Outcome[] { new Outcome.Unknown(""), new Outcome.InsufficientStorage("") })
        {
            store.Write = end;
            store.Pages.Enqueue(new([new(Key.From("f"), new(Value.FromText(""), 1, null, true))], null));
            await node.SendAsync("POST", Delete);
        }
    }

    private async Task ProvokeHistoriesAsync()
    {
        var store = new ScriptedHistories();
        store.Keys["k"] = new([new(2, RevisionKind.Delete, null)], HistoryCut.Age);
        await using var node = await ApiNode.StartAsync(_script, View, Clock, histories: store);
        await using var strict = await ApiNode.StartAsync(_script, View, Clock, l => l.MaxRequestsPerSecond = 1);
        foreach (var method in new[] { "GET", "HEAD" })
            foreach (var target in new[] { "/k?rev=1", "/_/key?name=k&rev=1" })
                await node.SendAsync(method, target);
        (string, string)[] requests =
        [
            ("GET", "/_/history?name=k"), ("DELETE", "/_/history?name=k"), ("GET", "/_/histories?prefix=k"),
            ("DELETE", "/_/histories?prefix=k"), ("PUT", "/_/history/policies?count=1&prefix=k"),
            ("GET", "/_/history/policies?"), ("DELETE", "/_/history/policies?prefix=k"),
        ];
        foreach (var (method, target) in requests)
        {
            (store.IsDown, store.Edit, store.Failure) = (false, null, null);
            foreach (var more in new[] { "", "", "&x", new string('x', 3000) })
                await node.SendAsync(method, target + more);
            await node.SendAsync(method, target, null, ("Origin", "null"));
            foreach (var end in new Outcome[] { new Outcome.NotApplied("x"), new Outcome.Unknown("x") })
            {
                (store.IsDown, store.Edit) = (true, end);
                await node.SendAsync(method, target);
            }
            store.Failure = new InvalidOperationException();
            await node.SendAsync(method, target);
            while ((await strict.SendAsync(method, target)).Status != 429) { }
        }
    }

    private async Task ProvokeTransactionsAsync()
    {
        const string Txn = "/_/txn", Put = """{"op":"put","key":"t","value":"x"}""";
        static StringContent Then(string operations) => Json($$"""{"then":[{{operations}}]}""");
        string[] lists =
        [
            Put, "7", """{"op":"touch","key":"none","ttl":1}""", """{"op":"increment","key":"t"}""",
            """{"op":"delete","key":"t","ifMatch":99}""", $$"""{"op":"get","key":"{{new string('k', 2000)}}"}""",
        ];
        foreach (var list in lists) await Node.SendAsync("POST", Txn, Then(list));
        foreach (var list in new[] { Put, $"{Put},{Put}" })
            await Node.SendAsync("POST", Txn, Then(list), ("Idempotency-Key", "x"));
        await Node.SendAsync("POST", Txn, Text("{}"));
        await Node.SendAsync("POST", Txn, Then(Put), ("Origin", "null"));
        var store = new ScriptedStore();
        await using var node = await ApiNode.StartAsync(store, View, Clock);
        Outcome[] ends =
            [new Outcome.NotApplied("x"), new Outcome.Unknown("x"), new Outcome.InsufficientStorage("x")];
        foreach (var end in ends)
        {
            store.Write = end;
            await node.SendAsync("POST", Txn, Then(Put));
        }
        store.Pages.Enqueue(new([], null));
        await node.SendAsync("POST", "/_/take?prefix=q", null, ("Idempotency-Key", "x"));
        foreach (var failure in new Exception[] { new BadHttpRequestException("slow", 408), new IOException() })
        {
            store.Failure = failure;
            await node.SendAsync("POST", Txn, Then(Put));
        }
    }

    private async Task ProvokeWatchesAsync()
    {
        var watch = new ScriptedWatch();
        await using var node = await ApiNode.StartAsync(_script, View, Clock, watches: watch);
        watch.Tell(new(WatchKind.Put, "t", Key.From("k"), 1, new(new byte[] { 1 }, Value.Binary)));
        watch.End();
        await node.SendAsync("GET", "/_/watch?snapshot=true&values=true");
        await node.SendAsync("GET", "/_/watch?values=maybe");
        await node.SendAsync("GET", "/_/watch?prefix=" + new string('x', 3000));
        WatchOpening[] refusals = [new WatchOpening.Gone("x"), new WatchOpening.Unavailable("x")];
        foreach (var opening in refusals)
        {
            watch.Opening = opening;
            await node.SendAsync("GET", "/_/watch", null, ("Last-Event-ID", "t"));
        }
        watch.Failure = new InvalidOperationException();
        await node.SendAsync("GET", "/_/watch");
    }

    private async Task ProvokeByResultsAsync(ApiNode node, string path)
    {
        var and = path.Contains('?') ? '&' : '?';
        Outcome[] ends =
            [
                new Outcome.NotApplied("x"), new Outcome.Unknown("x"), new Outcome.InsufficientStorage("x"),
                new Outcome.Unknown("x") { Cause = Cause.Forgotten },
            ];
        foreach (var end in ends)
        {
            _script.Write = end;
            await node.SendAsync("PUT", path, Json("""{"value":1}"""));
            if (end is not Outcome.InsufficientStorage) await node.SendAsync("DELETE", path);
            await node.SendAsync("POST", $"{path}{and}op=increment");
        }
        _script.Read = new ReadResult.Unavailable("x");
        await node.SendAsync("GET", path);
        await node.SendAsync("HEAD", path);
        Exception[] failures =
            [
                new InvalidOperationException(),
                new BadHttpRequestException("slow", StatusCodes.Status408RequestTimeout),
            ];
        foreach (var failure in failures)
        {
            _script.Failure = failure;
            await node.SendAsync("PUT", path, Json("""{"value":1}"""));
            if (failure is BadHttpRequestException) continue;
            foreach (var method in new[] { "GET", "HEAD", "DELETE" }) await node.SendAsync(method, path);
            await node.SendAsync("POST", $"{path}{and}op=increment");
        }
        _script.Failure = null;
    }

    private async Task ProvokeByResultsAsync(ApiNode node)
    {
        const string Get = """{"operations":[{"op":"get","key":"k"}]}""";
        Outcome[] ends = [new Outcome.NotApplied("x"), new Outcome.Unknown("x")];
        foreach (var end in ends)
        {
            _script.Write = end;
            await node.SendAsync("POST", "/clear");
        }
        var id = ("Idempotency-Key", "x");
        Outcome[] ofRestores = [new Outcome.Unknown("x"), new Outcome.InsufficientStorage("x")];
        foreach (var end in ofRestores)
        {
            _script.Write = end;
            await node.SendAsync("POST", Restore, Records(), id);
        }
        foreach (var path in new[] { "/_/keys", "/_/backup", "/_/apps" })
        {
            _script.Pages.Enqueue(new([], null, "x"));
            await node.SendAsync("GET", path);
        }
        await node.SendAsync("GET", "/_/backup"); // as below
        await node.SendAsync("GET", "/_/keys"); // the script has no page: a defect
        _script.Failure = new BadHttpRequestException("slow", StatusCodes.Status408RequestTimeout);
        await node.SendAsync("POST", "/_/batch", Json(Get));
        await node.SendAsync("POST", Restore, Records(), id);
        _script.Failure = new InvalidOperationException();
        await node.SendAsync("POST", Restore, Records(), id);
        await node.SendAsync("POST", "/_/batch", Json(Get));
        await node.SendAsync("POST", "/clear");
        _script.Failure = null;
        await using var full = await ApiNode.StartAsync(
            _script, View, Clock, limits => limits.MaxRequestBytes = 4 * 1024 * 1024);
        await full.SendAsync("POST", "/_/batch", Bytes(new byte[3 * 1024 * 1024], "application/json"));
        await full.SendAsync("POST", Restore, Bytes(new byte[3 * 1024 * 1024]), id);
    }

    /// <summary>Its only request a second is used up first.</summary>
    private static async Task ProvokeRefusalsAsync(ApiNode node)
    {
        string[] operations =
        [
            "GET /_/keys", "GET /_/apps", "GET /_/backup", "POST /_/restore", "POST /clear", "POST /_/batch",
            "GET /k", "HEAD /k", "PUT /k", "DELETE /k", "POST /k", "POST /_/txn",
            "GET /_/key?name=k", "HEAD /_/key?name=k", "PUT /_/key?name=k", "DELETE /_/key?name=k",
            "POST /_/key?name=k",
        ];
        foreach (var operation in operations)
        {
            var (method, target) = (operation.Split(' ')[0], operation.Split(' ')[1]);
            for (var status = 0; status != 429;)
                status = (await node.SendAsync(
                    method, target, target == "/_/batch" ? Json("{\"operations\":[]}") : null)).Status;
        }
    }

    private static string Reserved(string path) => path == "/k" ? "/_%2Fk" : path.Replace("=k", "=_/k");

    private Task<ApiAnswer> PostAsync(string target, params (string, string)[] headers) =>
        Node.SendAsync("POST", target, null, headers);

    private sealed class BrokenView : IClusterView
    {
        public ClusterStatus Status => throw new InvalidOperationException();
    }

    [Fact]
    public async Task Every_problem_code_is_listed() => Assert.Equal(
        typeof(ProblemCodes).GetFields().Select(code => (string?)code.GetRawConstantValue()).Order(),
        (await GetAsync("/_/openapi.json")).Json.GetProperty("components").GetProperty("schemas")
            .GetProperty("ProblemCode").GetProperty("examples").EnumerateArray().Select(c => c.GetString()).Order());

    [Fact]
    public async Task The_schema_of_the_cluster_has_every_member()
    {
        var cluster = (await GetAsync("/_/openapi.json")).Json.GetProperty("components").GetProperty("schemas")
            .GetProperty("Cluster");
        Check(typeof(ClusterStatus), cluster);
        Check(typeof(NodeStatus), cluster.GetProperty("properties").GetProperty("nodes").GetProperty("items"));

        static void Check(Type type, JsonElement schema) => Assert.Equal(
            type.GetProperties().Select(member => JsonNamingPolicy.CamelCase.ConvertName(member.Name)).Order(),
            schema.GetProperty("properties").EnumerateObject().Select(member => member.Name).Order());
    }
}
