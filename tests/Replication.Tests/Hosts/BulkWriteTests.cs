using System.Text;
using OrleansKv.Engine;

namespace OrleansKv.Replication.Hosts;

/// <summary>Large batches share rounds, and get the results that their changes would get alone (rule R210).</summary>
public sealed class BulkWriteTests : IAsyncLifetime
{
    private const int Many = 500;

    private static readonly Caller Admin = new(Grant.Everything("the test"), FrontEndRules.Default);

    private HostCluster _cluster = null!;
    private StoreEngine _engine = null!;

    public async Task InitializeAsync()
    {
        _cluster = await HostCluster.FormedAsync("A", "B", "C");
        var host = _cluster["A"];
        _engine = new(host.Store, host.Watches, host.Ids, new(), host.StoreTime);
        await Poll.UntilAsync("all have share terms", () => "ABC".Select(name => _cluster[$"{name}"].Services)
            .All(node => node.OwnShare.Term?.IsValid(node.Terms) == true));
    }

    public async Task DisposeAsync()
    {
        _engine.Dispose();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task Idle_keys_of_every_owner_are_committed_without_a_proposer()
    {
        var host = _cluster["A"];
        (Key, Change)[] puts = [.. Keys().Select(key => (key, Put(key.Text) with { Id = host.Ids.Next() }))];
        await _engine.ChangeAsync(Admin, puts[0].Item1, Put("in use"), default);

        var outcomes = await host.Store.ChangeManyAsync(puts, Arrival.Now(host.Clock.Time));

        Assert.Null(outcomes[0]);
        Assert.All(outcomes[1..], outcome => Assert.IsType<Outcome.Committed>(outcome));
        Assert.Equal("in use", await ReadAsync(puts[0].Item1));
        foreach (var (key, _) in puts[1..]) Assert.Equal(key.Text, await ReadAsync(key));
    }

    [Fact]
    public async Task Changes_that_cannot_share_a_round_keep_their_results_and_their_order()
    {
        var keys = Keys();
        var large = new string('x', 100_000);
        await RunAsync([.. keys.Select(key => new KeyOperation(key, Put("old")))]);

        var results = await RunAsync(
        [
            new(keys[0], Put("refused") with { Condition = Condition.Absent }),
            new(keys[0], Put("second")),
            new(keys[1], Put(large)),
            new(keys[1], Put("after the large one")),
            new(keys[2], Put("first")),
            new(keys[2], Put("last")),
            .. keys[3..].Select(key => new KeyOperation(key, Change.Delete(default))),
        ]);

        Assert.IsType<Outcome.ConditionFailed>(results[0].Written);
        Assert.All(results[1..], result => Assert.IsType<Outcome.Committed>(result.Written));
        Assert.Equal("second", await ReadAsync(keys[0]));
        Assert.Equal("after the large one", await ReadAsync(keys[1]));
        Assert.Equal("last", await ReadAsync(keys[2]));
        foreach (var key in keys[3..]) Assert.Null(await ReadAsync(key));
    }

    [Fact]
    public async Task A_batch_writes_only_the_keys_that_its_caller_may_write()
    {
        var keys = Keys();
        var caller = Admin with { Grant = Admin.Grant with { Role = Role.Read } };

        var results = await new BatchRun(_engine, caller, _ => 0)
            .RunAsync([.. keys.Select(key => new KeyOperation(key, Put("new")))], default);

        Assert.All(results, result => Assert.NotNull(result.Refusal));
        foreach (var key in keys) Assert.Null(await ReadAsync(key));
    }

    private static Key[] Keys() => [.. Enumerable.Range(0, Many).Select(i => Key.From($"k/{i}"))];

    private static Change Put(string text) =>
        Change.Set(default, new(Encoding.UTF8.GetBytes(text), Value.Binary));

    private Task<OperationResult[]> RunAsync(KeyOperation[] operations) =>
        new BatchRun(_engine, Admin, _ => 0).RunAsync(operations, default);

    private async Task<string?> ReadAsync(Key key) =>
        await _cluster["B"].Store.GetAsync(key, Consistency.Linearizable, default) switch
        {
            ReadResult.Found found => Encoding.UTF8.GetString(found.Value.Bytes.Span),
            ReadResult.Absent => null,
            var other => throw new InvalidOperationException($"{other}"),
        };
}
