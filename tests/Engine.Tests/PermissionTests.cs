using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Engine.Tests;

/// <summary>
/// The role and the prefix that each operation of the engine needs. The operations are called directly, because the
/// check in a client interface would hide a missing one here.
/// </summary>
public sealed class PermissionTests : IDisposable
{
    private const string Prefix = "mine/";

    private static readonly Key Mine = Key.From(Prefix + "k");
    private static readonly ListQuery Query = new(Prefix, null, 10);
    private static readonly Change Put = Change.Set(default, Value.FromText("v"));

    private static readonly Dictionary<string, Call> Calls = new()
    {
        ["get"] = Needs(Role.Read, Prefix, (e, c) => e.GetAsync(c, Mine, Consistency.Linearizable, default)),
        ["settle"] = Needs(Role.Write, Prefix, (e, c) => e.GetAsync(c, Mine, Consistency.Settled, default)),
        ["change"] = Needs(Role.Write, Prefix, (e, c) => e.ChangeAsync(c, Mine, Put, default)),
        ["list"] = Needs(Role.Read, Prefix, (e, c) => e.ListAsync(c, Query, default)),
        ["list values"] = Needs(Role.Read, Prefix, (e, c) => e.ListValuesAsync(c, Query, _ => 0, default)),
        ["list applications"] = Needs(Role.Read, "", (e, c) => e.ApplicationsAsync(c, default)),
        ["watch"] = Needs(Role.Read, Prefix, (e, c) => e.WatchAsync(c, new(Prefix), default)),
        ["read a folder"] = Needs(Role.Read, Prefix, (e, c) => e.ReadFolderAsync(c, new(Prefix), null, 10, default)),
        ["delete a range"] = Needs(
            Role.Write, Prefix, (e, c) => e.DeleteRangeAsync(c, new() { Prefix = Prefix }, null, default)),
        ["clear"] = Needs(Role.Admin, null, (e, c) => e.ClearAsync(c, 0, default)),

        ["push"] = Needs(Role.Write, Prefix, (e, c) => e.Sequences.PushAsync(c, Key.From(Prefix), Put)),
        ["get the last position"] = Needs(
            Role.Read, Prefix, (e, c) => e.ReadTogetherAsync(c, [Key.From("_sequences/" + Prefix)], default)),
        ["take"] = Needs(Role.Write, Prefix, (e, c) => e.TakeAsync(c, Query, null, _ => 0, default)),
        ["take once"] = Needs(
            Role.Write, Prefix, (e, c) => e.TakeAsync(c, Query, new Idempotency("id"), _ => 0, default)),

        ["get in a late batch"] = new(Role.Read, Prefix, (e, c) => RunLateBatchAsync(e, c, null)),
        ["change in a late batch"] = new(Role.Write, Prefix, (e, c) => RunLateBatchAsync(e, c, Put)),
        ["compare in a transaction"] = Needs(Role.Read, Prefix, (e, c) =>
            e.TransactAsync(c, new TransactionRequest([new(Mine, Condition.Exists)], [], []), _ => 0, default)),
        ["change in the branch not taken"] = Needs(Role.Write, Prefix, (e, c) =>
            e.TransactAsync(c, new TransactionRequest([], [], [new(Mine, Put)]), _ => 0, default)),
        ["read together"] = Needs(Role.Read, Prefix, (e, c) => e.ReadTogetherAsync(c, [Mine], default)),
        ["edit together"] = Needs(
            Role.Write, Prefix, (e, c) => e.EditTogetherAsync(c, [Mine], new HashSet<int> { 0 }, (_, _) => new(true))),
        ["edit"] = Needs(Role.Write, Prefix, (e, c) => new KeyEditor(e).EditAsync(c, Mine, _ => { })),
        ["view"] = Needs(Role.Read, Prefix, (e, c) => new KeyEditor(e).EditAsync(c, Mine, _ => { }, mayWrite: false)),

        ["get a history"] = Needs(Role.Read, Prefix, (e, c) => e.GetHistoryAsync(c, Mine, default)),
        ["list histories"] = Needs(Role.Read, Prefix, (e, c) => e.ListHistoriesAsync(c, Query, default)),
        ["purge a history"] = Needs(Role.Admin, Prefix, (e, c) => e.PurgeHistoryAsync(c, Mine, default)),
        ["purge histories"] = Needs(Role.Admin, Prefix, (e, c) => e.PurgeHistoriesAsync(c, Prefix, null, default)),
        ["purge after a clear"] = Needs(Role.Admin, "", (e, c) => e.PurgeClearedAsync(c)),
        ["list policies"] = Needs(Role.Read, null, (e, c) => e.ListPoliciesAsync(c, default)),
        ["set a policy"] = Needs(Role.Admin, Prefix, (e, c) => e.SetPolicyAsync(c, new(Prefix, 3), default)),
        ["end a policy"] = Needs(Role.Admin, Prefix, (e, c) => e.EndPolicyAsync(c, Prefix, default)),

        ["read a snapshot"] = Needs(
            Role.Read, Prefix, (e, c) => e.ReadSnapshotAsync(c, Prefix, null, 10, withHistories: true, default)),
        ["get the highest revision"] = Needs(Role.Read, null, (e, c) => e.HighestRevisionAsync(c, default)),
        ["raise the floor"] = Needs(Role.Admin, "", (e, c) => e.RaiseFloorAsync(c, 1, null, default, Prefix)),
        ["restore"] = Needs(Role.Admin, null, (e, c) => new RestoreRun(e, c, new("id")).RunAsync([], default)),

        ["list tokens"] = Needs(Role.Admin, null, (e, c) => e.Access.ListAsync(c, default)),
        ["create a token"] = Needs(Role.Admin, null, (e, c) =>
            e.Access.CreateAsync(c, new("web", TokenTable.HashOf("secret"), Role.Read), default)),
        ["revoke a token"] = Needs(Role.Admin, null, (e, c) => e.Access.RevokeAsync(c, "web", default)),
    };

    private readonly FakeTimeProvider _time = new();
    private readonly StoreEngine _engine;

    public PermissionTests() => _engine = TestEngine.Over(new MemoryStore(_time), _time, system: new MemorySystem());

    public static TheoryData<string> AllCalls => [.. Calls.Keys];

    public static TheoryData<string> CallsOnKeys => [.. Calls.Keys.Where(name => Calls[name].Keys is not null)];

    public void Dispose() => _engine.Dispose();

    [Theory]
    [MemberData(nameof(AllCalls))]
    public async Task An_operation_needs_its_role_and_no_more(string name)
    {
        var call = Calls[name];
        foreach (var lower in Enum.GetValues<Role>().Where(role => role < call.Role))
            AssertLacks(call.Role, await call.RunAsync(_engine, CallerWith(lower)));
        var entitled = call.Keys is "" ? CallerWith(call.Role) : CallerWith(call.Role, Prefix);
        Assert.Null(await call.RunAsync(_engine, entitled) as Refusal.Forbidden);
    }

    [Theory]
    [MemberData(nameof(CallsOnKeys))]
    public async Task An_operation_needs_a_prefix_that_covers_all_of_its_keys(string name)
    {
        var call = Calls[name];
        Caller[] strangers =
        [
            CallerWith(call.Role, "other/"),
            CallerWith(call.Role, call.Keys is "" ? Prefix : Prefix + "part/"),
            CallerWith(call.Role, "_/apps/shop/"),
            CallerWith(call.Role, Prefix) with { Application = "shop" },
            CallerWith(call.Role, "_/apps/bank/") with { Application = "shop" },
        ];
        foreach (var stranger in strangers) AssertLacks(call.Role, await call.RunAsync(_engine, stranger));
    }

    [Fact]
    public async Task A_reader_cannot_change_a_draft_that_it_declared_as_read_only()
    {
        var edited = await _engine.EditTogetherAsync(CallerWith(Role.Read), [Mine], new HashSet<int>(), (drafts, _) =>
        {
            drafts[0].Append(Value.FromText("v"));
            return new(true);
        });
        AssertLacks(Role.Write, edited.Refusal);
    }

    [Fact]
    public async Task A_running_transaction_cannot_add_a_forbidden_key()
    {
        var plan = new TransactionPlan([Mine], new HashSet<int> { 0 }, (_, _) => new(TransactionDecision.None))
        {
            MoreKeys = _ => [Key.From("other/k")],
        };
        var failure = await Assert.ThrowsAsync<InvalidOperationException>(
            () => _engine.TransactAsync(CallerWith(Role.Write, Prefix), plan, default).AsTask());
        Assert.Contains("may not write", failure.Message);
    }

    [Fact]
    public async Task A_batch_whose_answer_is_full_still_reports_what_is_forbidden()
    {
        const int Bytes = 1024;
        var store = new ScriptedStore { Read = new ReadResult.Found(Value.FromText(new string('v', Bytes)), 1, null) };
        using var engine = TestEngine.Over(store, _time, new() { MaxBatchAnswerBytes = Bytes });
        var getAndDelete = Change.Delete(default) with { Kind = ChangeKind.GetAndDelete };
        var results = await new BatchRun(engine, CallerWith(Role.Read), _ => 0)
            .RunAsync([new(Mine, null), new(Mine, null), new(Mine, getAndDelete)], default);
        Assert.IsType<Refusal.AnswerTooLong>(results[1].Refusal);
        AssertLacks(Role.Write, results[2].Refusal);
    }

    [Theory]
    [InlineData(Role.Read, 0)]
    [InlineData(Role.Write, 2)]
    internal async Task Only_the_allowed_retries_of_a_batch_take_room_in_the_retry_log(Role role, int noted)
    {
        var store = new ScriptedStore();
        using var engine = TestEngine.Over(store, _time);
        var retry = Put with { RepeatAge = TimeSpan.FromSeconds(1) };
        await new BatchRun(engine, CallerWith(role, Prefix), _ => 0)
            .RunAsync([new(Mine, retry), new(Mine, retry), new(Key.From("other/k"), retry)], default);
        Assert.Equal(noted, store.NotedRetries.Count);
    }

    [Fact]
    public void The_certificate_of_a_removed_node_grants_nothing()
    {
        var member = NodeId.Parse("A");
        _engine.Access.TrustsNode = node => node == member;
        Assert.NotNull(_engine.Access.WithoutToken("node A", member));
        Assert.Null(_engine.Access.WithoutToken("node B", NodeId.Parse("B")));
    }

    /// <summary>
    /// Asserts that the refusal names this role. Otherwise a weaker check later in the operation, such as that of the
    /// listing within a take, could hide a missing one.
    /// </summary>
    private static void AssertLacks(Role role, Refusal? refusal) =>
        Assert.Equal(role, Assert.IsType<Refusal.Forbidden>(refusal).Need.Role);

    private static Caller CallerWith(Role role, params string[] prefixes) =>
        new(new("a token", role, prefixes), FrontEndRules.Default);

    /// <summary>Runs a batch that has no time to begin its only operation.</summary>
    private static async Task<Refusal?> RunLateBatchAsync(StoreEngine engine, Caller caller, Change? change)
    {
        var batch = new BatchRun(engine, caller, _ => 0) { Within = TimeSpan.Zero };
        return Assert.Single(await batch.RunAsync([new(Mine, change)], default)).Refusal;
    }

    private static Call Needs<T>(Role role, string? keys, Func<StoreEngine, Caller, ValueTask<Result<T>>> run) =>
        new(role, keys, async (engine, caller) => (await run(engine, caller)).Refusal);

    private static Call Needs<T>(Role role, string? keys, Func<StoreEngine, Caller, Task<Result<T>>> run) =>
        new(role, keys, async (engine, caller) => (await run(engine, caller)).Refusal);

    /// <summary>A call of the engine, and the permission that it needs.</summary>
    /// <param name="Keys">The prefix that must be granted: empty for all keys, null if only the role matters.</param>
    private sealed record Call(Role Role, string? Keys, Func<StoreEngine, Caller, Task<Refusal?>> RunAsync);
}
