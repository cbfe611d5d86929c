using OrleansKv.Consensus;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Storage.Tests;

/// <summary>Rows that are not in memory are overwritten without a read (rule R67).</summary>
public sealed class OverwriteTests : IDisposable
{
    private const int Keys = 12;

    private static readonly Key K = Samples.Key(0);

    private readonly TempFolder _folder = new();
    private readonly RocksStore _store;

    public OverwriteTests() =>
        _store = RocksStore.Open(_folder.Path, Samples.A, Samples.Tiny with { CacheBytes = 1 });

    public static IEnumerable<object?[]> Rows => new TheoryData<Register, bool>
    {
        { Samples.Accepted(5, "v"), true },
        { Samples.Accepted(4, "another ballot"), false },
        { Samples.Accepted(5, (string?)null), false },
        { Samples.Accepted(5, "v") with { Promised = new(6, Samples.B, 1, 0) }, false },
    };

    public void Dispose()
    {
        _store.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [MemberData(nameof(Rows))]
    internal void Only_a_value_of_the_expected_ballot_without_a_later_promise_is_left_unread(
        Register row, bool isUnread)
    {
        _store.Put(K, row);
        var found = _store.ReadToOverwrite(K, Samples.Accepted(5, "").Accepted, epoch: 1);
        Assert.Equal(isUnread, found!.IsStandIn);
        if (!isUnread) Assert.Equal(row, found);
    }

    [Fact]
    public void A_stand_in_is_never_stored() => Assert.Throws<InvalidOperationException>(
        () => _store.Put(K, Register.StandIn(Samples.Accepted(5, "").Accepted, epoch: 1)));

    [Fact]
    public void A_row_that_a_clear_has_swept_away_has_no_stand_in()
    {
        var row = Samples.Accepted(5, "v");
        _store.Put(K, row);
        _store.Commit(new() { State = _store.State with { Epoch = 2 } });
        _store.Commit(new() { Survivors = [] });
        Assert.Null(_store.ReadToOverwrite(K, row.Accepted, epoch: 1));
    }

    /// <summary>The model is a replica whose store always reads the row.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task The_replica_answers_and_stores_what_it_would_with_the_rows(int seed)
    {
        var random = new Random(seed);
        var model = new GatedStore(new MemoryStore(Samples.A, _store.Identity.DiskId));
        using Replica expected = new(model, e => throw e), actual = new(_store, e => throw e);
        for (var step = 1; step <= 300; step++)
        {
            var request = RandomRequest(random, model, step);
            Assert.Equal(await expected.HandleCopyAsync(request, 0), await actual.HandleCopyAsync(request, 0));
            if (step % 50 == 0) Operations.AssertSame(model, _store, $"seed {seed}, step {step}");
        }
        Assert.Equal(Samples.Keys(Keys).Count(key => model.Read(key).HasValueIn(1)), _store.Keys);
    }

    private static Request RandomRequest(Random random, IAcceptorStore model, int step)
    {
        var key = Samples.Key(random.Next(Keys));
        var row = model.Read(key);
        var entry = Samples.Accepted(step, random.Next(8) == 0 ? null : new string('v', random.Next(300))).Entry!;
        return (random.Next(10), row) switch
        {
            (0, _) or (_, null) => new Request.Prepare(key, 1, new(step, Samples.B, 1, 0)),
            (1, _) => new Request.Erase(key, 1, row.Accepted),
            (2 or 3, _) or (_, { Entry: null }) => new Request.Accept(key, 1, row.Promised.Next(), entry),
            _ => new Request.Accept(key, 1, row.Accepted.Next(), entry),
        };
    }
}
