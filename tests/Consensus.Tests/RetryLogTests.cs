using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Consensus.Tests;

/// <remarks>docs/internals/protocol.md, Repeats; the bytes are in src/Consensus/Codec/FORMAT.md.</remarks>
public sealed class RetryLogTests
{
    private const long Now = 1_000_000;

    [Fact]
    public void It_is_stored_as_these_bytes() => Assert.Equal(
        "02" + "C0843D" + "177C4A7FB979379E" + "0200000000000000" + "E9030000",
        Convert.ToHexString(RetryLog.Empty.With([Repeat(2)], 2, Now, Now)!.Bytes.Span));

    [Fact]
    public void Entries_and_the_records_of_transactions_carry_its_revision()
    {
        var (entry, to) = (new Entry(1, 5, null, 0, 5, []) { LogRevision = 7 }, new ByteWriter());
        EntryCodec.Write(to, entry);
        var from = new ByteReader(to.Written);
        Assert.Equal(("01050005080700", entry), (Convert.ToHexString(to.Written), EntryCodec.Read(ref from)));
        Assert.Equal(4, entry.Level);

        var write = new LockedWrite(null, 0, new(new(1, 2), 4, true, 0)) { LogRevision = 7 };
        var record = LockCodec.WriteRecord(new Dictionary<Key, LockedWrite> { [Key.From("k")] = write })!;
        Assert.Equal("016B" + "020700" + "01010204", Convert.ToHexString(record.Bytes.Span));
        Assert.Equal(write, LockCodec.ReadRecord(record)[Key.From("k")]);
    }

    [Fact]
    public void It_finds_exactly_the_repeats_that_were_noted()
    {
        var (random, log, noted) = (new Random(1), RetryLog.Empty, new HashSet<int>());
        for (var round = 0; round < 40; round++)
        {
            var numbers = Enumerable.Range(0, random.Next(10)).Select(_ => random.Next(1, 300)).ToList();
            noted.UnionWith(numbers);
            log = Add(log, Now, numbers);
            foreach (var number in Enumerable.Range(1, 300))
                Assert.Equal(noted.Contains(number) ? number : 0, log.FirstSentAfter(Repeat(number)).Milliseconds);
        }
    }

    [Fact]
    public void A_full_log_has_room_again_after_five_minutes_and_no_sooner()
    {
        const int next = RetryLog.Capacity + 1;
        var full = Add(RetryLog.Empty, Now, Enumerable.Range(1, RetryLog.Capacity));
        Assert.True(Add(full, Now + 300_000, [next]).Lacks(Repeat(next)));
        var later = Add(full, Now + 301_000, [next]);
        Assert.Equal((false, true), (later.Lacks(Repeat(next)), later.Lacks(Repeat(1))));
    }

    [Fact]
    public void The_time_of_a_clear_is_lowered_once_the_clocks_are_right_again()
    {
        var ahead = Stored(RetryLog.Empty.With([], 2, 9 * Now, 9 * Now)!);
        Assert.Equal(new(1, 2, new(Now)), Add(ahead, Now, [1]).Version);
    }

    private static Change Repeat(int number) =>
        Change.Increment(new(1, (ulong)number), 1) with { FirstSentAfter = new(number) };

    private static RetryLog Add(RetryLog log, long now, IEnumerable<int> numbers) =>
        log.With(numbers.Select(Repeat), 1, now, now) is { } next ? Stored(next) : log;

    private static RetryLog Stored(Value value) => RetryLog.Of(new(0, 1, value, 0, 0, []));
}
