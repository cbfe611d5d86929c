namespace OrleansKv.Consensus.Tests;

/// <remarks>docs/internals/protocol/owners.md, rule R70. Change n of a key has the revision n.</remarks>
public sealed class DroppedIdsTests
{
    private static readonly Key[] Keys = [Key.From("k"), Key.From("k2")];

    private readonly DroppedIds _dropped = new();
    private readonly Entry[] _entries = [Entry.Unwritten(1, 0), Entry.Unwritten(1, 0)];

    [Fact]
    public void An_id_is_found_under_its_own_key_and_ruled_out_under_another()
    {
        Write(changes: 20_000, millisecondsEach: 0);
        foreach (var number in new[] { 1, 2, 4711, 19_000 })
        {
            Assert.Equal(new Outcome.Committed(number, number == 1, number), Recall(0, IdOf(0, number)).Result);
            Assert.Equal(new(null, default), Recall(1, IdOf(0, number)));
        }
    }

    [Fact, Tier(2)]
    public void An_evicted_id_is_neither_found_nor_ruled_out()
    {
        Write(changes: 150_000, millisecondsEach: 1);
        var (result, horizon) = Recall(0, IdOf(0, 1));
        Assert.Null(result);
        Assert.InRange(horizon.Revision, 1, 150_000 - 20_000);
    }

    /// <remarks>Rule R125.</remarks>
    [Fact]
    public void A_kept_id_of_a_client_is_found_without_its_age()
    {
        Write(changes: 20_000, millisecondsEach: 0);
        foreach (var number in new[] { 1, 2, 4711, 19_000 })
        {
            var change = new ChangeAttempt(Change.Increment(IdOf(0, number), 1));
            Assert.Equal(
                new Outcome.Committed(number, number == 1, number), _dropped.Find(Keys[0], change, _entries[0]));
            Assert.Null(_dropped.Find(Keys[1], change, _entries[1]));
        }
        Assert.Null(_dropped.Find(Keys[0], new(Change.Increment(IdOf(0, 99_999), 1)), _entries[0]));
    }

    /// <summary>The ids fill more blocks than share one Bloom filter, so a search has to skip some of them.</summary>
    [Fact]
    public void An_id_is_found_in_any_block_of_any_filter()
    {
        Write(changes: 80_000, millisecondsEach: 0, Hashed);
        for (var number = 1; number < 79_000; number += 499)
            Assert.Equal(
                new Outcome.Committed(number, number == 1, number),
                _dropped.Find(Keys[0], new(Change.Increment(Hashed(0, number), 1)), _entries[0]));

        static OperationId Hashed(int key, long number) => IdempotencyKeys.ToOperationId(Keys[key], $"{number}");
    }

    [Fact]
    public void An_id_may_be_used_again_after_a_clear_and_without_an_age_after_five_minutes()
    {
        Write(changes: 100, millisecondsEach: 0);
        var entry = _entries[0];
        var change = new ChangeAttempt(Change.Increment(IdOf(0, 1), 1)) { LastSentBy = new(300_009) };
        var later = change with { LastSentBy = new(300_010) };
        Assert.NotNull(_dropped.Find(Keys[0], change, entry));
        Assert.Null(_dropped.Find(Keys[0], change, entry with { Epoch = 2 }));
        Assert.Null(_dropped.Find(Keys[0], later, entry));
        var retry = later with { Change = later.Change with { FirstSentAfter = new(299_000) } };
        Assert.NotNull(_dropped.Find(Keys[0], retry, entry));
    }

    [Fact]
    public void A_full_filter_has_all_of_its_ids_and_few_others()
    {
        var ids = Enumerable.Range(0, 98_000).Select(n => IdempotencyKeys.ToOperationId(Keys[0], $"{n}")).ToArray();
        var filter = new IdFilter();
        foreach (var id in ids[..48_000]) filter.Add(id);
        Assert.All(ids[..48_000], id => Assert.True(filter.MayHave(id)));
        Assert.InRange(ids[48_000..].Count(filter.MayHave), 0, 25);
    }

    private static OperationId IdOf(int key, long number) => new(ulong.MaxValue - (ulong)key, (ulong)number);

    private Recollection Recall(int key, OperationId id) =>
        _dropped.Recall(new(Keys[key], id, 0, new(1), _entries[key].Horizon));

    private void Write(int changes, int millisecondsEach, Func<int, long, OperationId>? idOf = null)
    {
        idOf ??= IdOf;
        for (var random = new Random(1); _entries.Min(entry => entry.Revision) < changes;)
        {
            var key = random.Next(Keys.Length);
            var before = _entries[key];
            _entries[key] = Batch.Apply(before, Enumerable.Range((int)before.Revision + 1, random.Next(1, 17)).Select(
                n => new Proposal(
                    new ChangeAttempt(Change.Increment(idOf(key, n), 1))
                    {
                        LastSentBy = new(9 + (n * millisecondsEach)),
                    },
                    0))).Entry;
            _dropped.Add(Keys[key], before, _entries[key]);
        }
    }
}
