namespace OrleansKv.Consensus.Tests;

/// <remarks>docs/internals/protocol.md, rule R70. Change n of a key has the revision n.</remarks>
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
            Assert.Equal(new WriteResult.Committed(number, number == 1, number), Recall(0, IdOf(0, number)).Result);
            Assert.Equal(new(null, default), Recall(1, IdOf(0, number)));
        }
    }

    [Fact]
    public void An_evicted_id_is_neither_found_nor_ruled_out()
    {
        Write(changes: 150_000, millisecondsEach: 1);
        var (result, horizon) = Recall(0, IdOf(0, 1));
        Assert.Null(result);
        Assert.InRange(horizon.Revision, 1, 150_000 - 20_000);
    }

    private static OperationId IdOf(int key, long number) => new(ulong.MaxValue - (ulong)key, (ulong)number);

    private Recollection Recall(int key, OperationId id) =>
        _dropped.Recall(new(Keys[key], id, 0, new(1), _entries[key].Horizon));

    private void Write(int changes, int millisecondsEach)
    {
        for (var random = new Random(1); _entries.Min(entry => entry.Revision) < changes;)
        {
            var key = random.Next(Keys.Length);
            var before = _entries[key];
            _entries[key] = Batch.Apply(before, Enumerable.Range((int)before.Revision + 1, random.Next(1, 17)).Select(
                n => new Proposal(
                    Change.Increment(IdOf(key, n), 1) with { LastSentBy = new(9 + (n * millisecondsEach)) }, 0))).Entry;
            _dropped.Add(Keys[key], before, _entries[key]);
        }
    }
}
