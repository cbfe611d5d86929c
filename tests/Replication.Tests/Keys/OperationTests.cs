using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Support;

namespace OrleansKv.Replication.Keys;

/// <summary>Every <see cref="OperationCase"/> at a proposer.</summary>
/// <remarks>docs/internals/protocol/registers.md, Computed changes and R59.</remarks>
public sealed class OperationTests : IDisposable
{
    private static readonly Key K = Key.From("k");

    private readonly Bench _bench = new();
    private readonly KeyProposer _proposer;
    private readonly KeyOperations _operations;

    public OperationTests()
    {
        _proposer = _bench.NewProposer(K);
        _operations = _bench.Services.NewKeyOperations(_proposer);
    }

    public void Dispose() => _proposer.Dispose();

    [Theory]
    [MemberData(nameof(OperationCases.Names), MemberType = typeof(OperationCases))]
    public void It_is_forwarded_as_these_bytes(string name)
    {
        var (spelling, to) = (OperationCases.Named(name).Spelling, new ByteWriter());
        ChangeCodec.Write(to, new Dispatch(spelling.Change));
        Assert.Equal(spelling.Forwarded, Convert.ToHexString(to.Written));
        var from = new ByteReader(to.Written);
        Assert.Equal(new Dispatch(spelling.Change), ChangeCodec.Read(ref from));
    }

    [Theory]
    [MemberData(nameof(OperationCases.Names), MemberType = typeof(OperationCases))]
    public async Task It_takes_one_round_and_a_retry_gets_its_result_after_later_changes(string name)
    {
        var (given, change) = await ArrangeAsync(name);
        if (given.Before is null) await ChangeAsync(Change.Delete(_bench.Ids.Next())); // takes the term
        _bench.Forget();
        var result = await ChangeAsync(change);
        Assert.Equal(given.Result, OperationCase.Plain(result.ToResult()));
        Assert.Single(_bench.Links[1].Requests);
        if (result is not Outcome.Committed) return;
        for (var i = 1; i < Limits.AppliedChanges; i++) await ChangeAsync(_bench.Set("later"));
        Assert.Equal(result, await ChangeAsync(change));
        Assert.Equal(Bench.Text("later"), await ValueAsync());
    }

    [Theory]
    [MemberData(nameof(OperationCases.Names), MemberType = typeof(OperationCases))]
    public async Task An_expired_key_is_an_absent_one(string name)
    {
        var (_, change) = await ArrangeAsync(name, ttl: 1000);
        _bench.Pass(1000);
        var absent = Batch.Apply(Entry.Unwritten(1, 0), [new(change, 0)]);
        Assert.Equal(
            OperationCase.Plain(absent.Items[0].Result.ToResult()),
            OperationCase.Plain((await ChangeAsync(change)).ToResult()));
        Assert.Equal(absent.Entry.Value, await ValueAsync());
    }

    [Fact]
    public async Task Text_does_not_grow_by_JSON_with_its_quotes()
    {
        await ChangeAsync(Change.Set(_bench.Ids.Next(), Value.FromText("x")));
        var growing = OperationTable.All.Single(row => row.Grows).NewChange(value: Value.FromJson("abc"));
        Assert.IsType<Outcome.WrongType>(await ChangeAsync(growing with { Id = _bench.Ids.Next() }));
        Assert.Equal(Value.FromText("x"), await ValueAsync());
    }

    /// <remarks>R18.</remarks>
    [Fact]
    public async Task An_entry_drops_the_oldest_returned_values_to_hold_no_more_than_one_longest_value()
    {
        var returning = OperationCases.All.Select(found => found.Spelling.Change)
            .Where(change => change.Operation.Returns == Returns.Value);
        var (longest, small) = (new Value(new byte[Limits.ValueBytes], new('t', 256)), Bench.Text("small"));
        foreach (var take in returning.Distinct())
        {
            var taken = new List<Change>();
            foreach (var value in new[] { longest, longest, small })
            {
                await ChangeAsync(Change.Set(_bench.Ids.Next(), value));
                taken.Add(take with { Id = _bench.Ids.Next() });
                await ChangeAsync(taken[^1]);
                Assert.Equal(value, Assert.IsType<Outcome.Committed>(await ChangeAsync(taken[^1])).Value);
                Assert.InRange(Stored().Bytes, value.Bytes.Length, Limits.ValueBytes + 2048);
            }
            await ChangeAsync(Change.Set(_bench.Ids.Next(), longest));
            Assert.Equal(Outcome.Forgotten, await ChangeAsync(taken[0]));
            Assert.Equal(small, Assert.IsType<Outcome.Committed>(await ChangeAsync(taken[2])).Value);
            Assert.Equal(longest, await ValueAsync());
            var to = new ByteWriter();
            EntryCodec.Write(to, Stored());
            var from = new ByteReader(to.Written);
            Assert.Equal(Stored(), EntryCodec.Read(ref from));
        }
    }

    private Entry Stored() => _bench.Links[0].Store.Read(K)!.Entry!;

    private async Task<(OperationCase, Change)> ArrangeAsync(string name, long ttl = 0)
    {
        var given = OperationCases.Named(name);
        if (given.Before is { } value)
            await ChangeAsync(
                Change.Set(_bench.Ids.Next(), value) with { TimeToLive = TimeSpan.FromMilliseconds(ttl) });
        return (given, given.Spelling.Change with { Id = _bench.Ids.Next() });
    }

    private Task<Outcome> ChangeAsync(Change change) =>
        _operations.ChangeAsync(K, change, _bench.Clock.Deadline).Soon();

    private async Task<Value?> ValueAsync() =>
        (await _operations.ReadByProposingAsync(K, _bench.Clock.Deadline).Soon()).OrThrow()?.Value;
}
