using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests.Security;

/// <summary>Which role each endpoint needs, and that it is enough.</summary>
/// <remarks>docs/http.md, Tokens.</remarks>
public sealed class AuthorizationTests : SecuredTest
{
    private static readonly string[] Roles = ["", "reader", "writer", "admin"];

    /// <summary>The index of the lowest role that suffices, by operation of the OpenAPI document.</summary>
    private static readonly Dictionary<string, (int Role, string Target)> Needs = new()
    {
        ["GET /{key}"] = (1, "/k"),
        ["HEAD /{key}"] = (1, "/k"),
        ["PUT /{key}"] = (2, "/k"),
        ["DELETE /{key}"] = (2, "/k"),
        ["POST /{key}"] = (2, "/k?op=increment"),
        ["GET /_/key"] = (1, "/_/key?name=k"),
        ["HEAD /_/key"] = (1, "/_/key?name=k"),
        ["PUT /_/key"] = (2, "/_/key?name=k"),
        ["DELETE /_/key"] = (2, "/_/key?name=k"),
        ["POST /_/key"] = (2, "/_/key?name=k&op=increment"),
        ["POST /_/batch"] = (1, "/_/batch"),
        ["POST /_/txn"] = (1, "/_/txn"),
        ["POST /clear"] = (3, "/clear"),
        ["GET /_/keys"] = (1, "/_/keys"),
        ["POST /_/push"] = (2, "/_/push?prefix=none"),
        ["POST /_/take"] = (2, "/_/take?prefix=none"),
        ["POST /_/claim"] = (2, "/_/claim?prefix=none"),
        ["POST /_/ack"] = (2, "/_/ack"),
        ["POST /_/nack"] = (2, "/_/nack"),
        ["POST /_/extend"] = (2, "/_/extend"),
        ["GET /_/queue"] = (1, "/_/queue?prefix=none"),
        ["GET /_/dead"] = (1, "/_/dead?prefix=none"),
        ["DELETE /_/dead"] = (2, "/_/dead?prefix=none"),
        ["POST /_/dead/retry"] = (2, "/_/dead/retry?prefix=none"),
        ["GET /_/apps"] = (1, "/_/apps"),
        ["GET /_/backup"] = (1, "/_/backup"),
        ["POST /_/backup"] = (1, "/_/backup?keys=1"),
        ["GET /_/folder"] = (1, "/_/folder"),
        ["POST /_/delete"] = (2, "/_/delete?prefix=none"),
        ["GET /_/history"] = (1, "/_/history?name=k"),
        ["DELETE /_/history"] = (3, "/_/history?name=k"),
        ["GET /_/histories"] = (1, "/_/histories"),
        ["DELETE /_/histories"] = (3, "/_/histories?prefix=k"),
        ["GET /_/history/policies"] = (1, "/_/history/policies"),
        ["PUT /_/history/policies"] = (3, "/_/history/policies?prefix=k&count=1"),
        ["DELETE /_/history/policies"] = (3, "/_/history/policies?prefix=k"),
        ["POST /_/floor"] = (3, "/_/floor"),
        ["POST /_/restore"] = (3, "/_/restore"),
        ["GET /_/restores"] = (1, "/_/restores"),
        ["POST /_/restores"] = (3, "/_/restores"),
        ["DELETE /_/restores"] = (3, "/_/restores"),
        ["GET /_/watch"] = (1, "/_/watch?values=maybe"),
        ["GET /_/cluster"] = (1, "/_/cluster"),
        ["GET /_/metrics"] = (1, "/_/metrics"),
        ["POST /_/cluster"] = (3, "/_/cluster?replace=C"),
        ["POST /_/verify"] = (3, "/_/verify"),
        ["GET /_/tokens"] = (3, "/_/tokens"),
        ["POST /_/tokens"] = (3, "/_/tokens"),
        ["DELETE /_/tokens"] = (3, "/_/tokens?name=none"),
        ["GET /"] = (0, "/"),
        ["GET /_/health/live"] = (0, "/_/health/live"),
        ["GET /_/health/ready"] = (0, "/_/health/ready"),
        ["GET /_/openapi.json"] = (0, "/_/openapi.json"),
        ["GET /_/docs"] = (0, "/_/docs"),
        ["GET /_/ui"] = (0, "/_/ui"),
    };

    [Fact]
    public async Task The_console_is_found_without_a_token_also_with_a_slash()
    {
        using var moved = await Node.OpenAsync("/_/ui/");
        Assert.Equal((200, "/_/ui"), ((int)moved.StatusCode, moved.RequestMessage!.RequestUri!.AbsolutePath));
    }

    public static TheoryData<string> Operations => [.. Contract.Operations];

    [Theory]
    [MemberData(nameof(Operations))]
    public async Task Every_operation_needs_its_role_and_no_more(string operation)
    {
        Assert.True(Needs.TryGetValue(operation, out var need), $"{operation} is new: say here which role it needs.");
        var method = operation.Split(' ')[0];
        for (var role = 0; role < Roles.Length; role++)
        {
            var body = method is "PUT" or "POST" && !need.Target.Contains("op=") ? Json("{}") : null;
            var answer = await SendAsync(Roles[role] is "" ? null : Roles[role], method, need.Target, body);
            if (role >= need.Role) Assert.False(answer.Status is 401 or 403, $"{Roles[role]}: {answer.Text}");
            else if (role == 0) Assert.Equal(401, answer.Status);
            else Assert.Equal(403, answer.Status);
        }
    }

    /// <summary>A browser has no token before the console has asked for it.</summary>
    [Theory]
    [InlineData("/_/ui", null, 200)]
    [InlineData("/_/ui/nodes/A", null, 401)]
    [InlineData("/_/ui/nodes/none", "reader", 404)]
    public async Task The_files_of_the_console_are_open_and_what_it_shows_is_not(
        string target, string? token, int status) =>
        Assert.Equal(status, (await SendAsync(token, "GET", target)).Status);

    [Fact]
    public async Task The_console_asks_another_node_with_the_token_of_its_user()
    {
        ShowAs("B", Node);
        var status = (await SendAsync("reader", "GET", "/_/cluster")).Is(200).Text;
        Assert.Equal(status, await ShownAsync("B"));
        await using var other = await ApiNode.StartAsync(
            new MemoryStore(Time), View, Time, system: new MemorySystem()); // where this token does not exist
        ShowAs("C", other);
        Assert.Equal("null", await ShownAsync("C"));

        async Task<string> ShownAsync(string name)
        {
            using var answer = await Node.OpenAsync($"/_/ui/nodes/{name}", ("Authorization", "Bearer reader"));
            return await answer.Content.ReadAsStringAsync();
        }

        void ShowAs(string name, ApiNode node) => View.Status = View.Status with
        {
            Nodes = [.. View.Status.Nodes, new(name, "up", true, node.Address.Authority, 0, true, 5, 4096, null)],
        };
    }

    [Theory]
    [InlineData("GET /_/new-endpoint", 403)]
    [InlineData("POST /_/clear", 403)]
    [InlineData("TRACE /_/cluster", 403)]
    [InlineData("PUT /_/keys", 403)]
    public async Task What_no_rule_names_needs_an_admin(string request, int status) =>
        Assert.Equal(status, (await SendAsync("writer", request.Split(' ')[0], request.Split(' ')[1])).Status);

    /// <summary>Authorization and routing use the same decoded name.</summary>
    [Theory]
    [InlineData("/app/x", true)]
    [InlineData("/app%2Fx", true)]
    [InlineData("/%61pp/x", true)]
    [InlineData("/app/../secret", true)] // a key that begins with app/, and not the key "secret"
    [InlineData("/_/key?name=app/x", true)]
    [InlineData("/_/key?name=app%2Fx", true)]
    [InlineData("/_/keys?prefix=app/", true)]
    [InlineData("/_/keys?prefix=app%2Fx", true)]
    [InlineData("/_/backup?prefix=app/", true)]
    [InlineData("/_/history?name=app/x", true)]
    [InlineData("/_/histories?prefix=app/", true)]
    [InlineData("/_/history?name=secret", false)]
    [InlineData("/_/histories", false)]
    [InlineData("/secret?rev=1", false)]
    [InlineData("/app", false)]
    [InlineData("/ap", false)]
    [InlineData("/apps/x", false)]
    [InlineData("/App/x", false)]
    [InlineData("//app/x", false)]
    [InlineData("/x/../app/x", false)]
    [InlineData("/app%252Fx", false)]
    [InlineData("/secret?name=app/x", false)]
    [InlineData("/_/key?name=secret", false)]
    [InlineData("/_/key", false)]
    [InlineData("/_/keys", false)]
    [InlineData("/_/keys?prefix=", false)]
    [InlineData("/_/keys?prefix=app", false)]
    [InlineData("/_/keys?Prefix=app/", false)]
    [InlineData("/_/backup?cursor=app/", false)]
    [InlineData("/_/watch?prefix=ap", false)]
    public async Task A_prefix_allows_the_keys_that_begin_with_it(string target, bool isAllowed)
    {
        var answer = await SendAsync("app-reader", "GET", target);
        Assert.Equal(!isAllowed, answer.Status == 403);
    }

    [Theory]
    [InlineData("/_/keys?prefix=app/&prefix=")]
    [InlineData("/_/key?name=app/x&name=secret")]
    [InlineData("/_/keys?prefix=app/%ff")]
    public async Task A_query_that_can_be_read_in_two_ways_is_refused(string target) =>
        (await SendAsync("app-reader", "GET", target)).IsProblem(400, "bad-request");

    [Fact]
    public async Task In_a_batch_each_operation_needs_what_it_needs_alone()
    {
        const string Batch = """
            {"operations":[{"op":"put","key":"app/1","value":1},{"op":"put","key":"a","value":1},
            {"op":"get","key":"ab/1"},{"op":"get","key":"ab"},{"op":"delete","key":"secret"},
            {"op":"get","key":"app/1"}]}
            """;
        int[] ofWriter = [201, 403, 404, 403, 403, 200];
        Assert.Equal(ofWriter, await StatusesAsync("app-writer", Batch));
        int[] ofReader = [403, 403, 403, 403, 403, 200];
        Assert.Equal(ofReader, await StatusesAsync("app-reader", Batch));
        Assert.Equal(404, (await SendAsync("reader", "GET", "/a")).Status);
    }

    [Fact]
    public async Task The_status_names_only_keys_that_the_caller_may_read()
    {
        KeyDifference[] found = [new("app/1", ["B"]), new("secret", ["B"])];
        View.Status = View.Status with { Verification = new(default, null, 1, 9, 2, 2, found, null) };
        Assert.Equal(["app/1", "secret"], await FoundAsync("reader"));
        Assert.Equal(["app/1"], await FoundAsync("app-reader"));
    }

    [Fact]
    public async Task The_status_names_no_key_of_an_application_to_a_token_for_ordinary_keys()
    {
        Settings.Add(("underscore", Role.Read, ["_"]));
        KeyDifference[] found = [new("_/apps/shop/k", ["B"]), new("_/tokens", ["B"]), new("_k", ["B"])];
        View.Status = View.Status with { Verification = new(default, null, 1, 9, 3, 3, found, null) };
        Assert.Equal(["_/apps/shop/k", "_/tokens", "_k"], await FoundAsync("reader"));
        Assert.Equal(["_k"], await FoundAsync("underscore"));
    }

    [Fact]
    public async Task The_status_names_a_stuck_lock_only_to_a_reader_of_all_keys()
    {
        View.Status = View.Status with { StuckLock = "The key 'secret' is locked" };
        Assert.Contains("secret", (await SendAsync("reader", "GET", "/_/cluster")).Is(200).Text);
        Assert.DoesNotContain("secret", (await SendAsync("app-reader", "GET", "/_/cluster")).Is(200).Text);
    }

    /// <remarks>The report bypasses the engine, so only its route checks the prefix.</remarks>
    [Fact]
    public async Task Only_a_reader_of_all_keys_may_report_a_backup()
    {
        (await SendAsync("reader", "POST", "/_/backup?keys=1")).Is(204);
        (await SendAsync("app-writer", "POST", "/_/backup?keys=1")).Is(403);
    }

    private async Task<IEnumerable<string?>> FoundAsync(string token) =>
        (await SendAsync(token, "GET", "/_/cluster")).Json.GetProperty("verification").GetProperty("found")
            .EnumerateArray().Select(key => key.GetProperty("key").GetString());

    private async Task<int[]> StatusesAsync(string token, string batch) =>
        [.. (await SendAsync(token, "POST", "/_/batch", Json(batch))).Is(200).Json.GetProperty("results")
            .EnumerateArray().Select(result => result.GetProperty("status").GetInt32())];
}
