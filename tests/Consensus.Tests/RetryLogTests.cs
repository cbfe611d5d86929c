using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Consensus.Tests;

/// <remarks>docs/internals/protocol/retries.md; the bytes are in src/Consensus/Codec/FORMAT.md.</remarks>
public sealed class RetryLogTests
{
    private const long Now = 1_000_000;
    private const string Note = "177C4A7FB979379E" + "0200000000000000" + "E9030000";

    [Fact]
    public void A_head_names_the_segment_before_it_and_grows_at_its_end()
    {
        RetryNote[] notes = [RetryNote.Of(Retry(2), Now)];
        var old = RetryLogPage.Of(new(Convert.FromHexString("02" + "C0843D" + Note), Value.Binary), revision: 7);
        Assert.Equal(notes, old.NotesFrom(0)); // of feature level 4
        var head = old.Successor(notes, 2, Now);
        Assert.Equal(
            ("02" + "C0843D" + "07" + Note, "application/x-retry-log", Note),
            (Convert.ToHexString(head.Bytes.Span), head.ContentType,
                Convert.ToHexString(RetryLogPage.EncodeForAppend(notes).Bytes.Span)));
        Assert.Equal("_/membership/.retries/00000000000000000007", RetryLogPage.SegmentKey(7).Text);
    }

    [Fact]
    public void Entries_and_the_records_of_transactions_carry_its_revision()
    {
        var (entry, to) = (new Entry(1, 5, null, 0, 5, []) { LogRevision = 7 }, new ByteWriter());
        EntryCodec.Write(to, entry);
        var from = new ByteReader(to.Written);
        Assert.Equal(("01050005080700", entry), (Convert.ToHexString(to.Written), EntryCodec.Read(ref from)));

        var write = new LockedWrite(null, 0, new(new(1, 2), 4, true, 0)) { LogRevision = 7 };
        var record = LockCodec.WriteRecord(new Dictionary<Key, LockedWrite> { [Key.From("k")] = write })!;
        Assert.Equal("016B" + "020700" + "01010204", Convert.ToHexString(record.Bytes.Span));
        Assert.Equal(write, LockCodec.ReadRecord(record)[Key.From("k")]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void It_finds_and_counts_exactly_the_retries_that_were_noted(bool isSegmented)
    {
        var (random, log, noted) = (new Random(1), RetryLog.Empty, new HashSet<int>());
        for (var round = 0; round < 80; round++)
        {
            var numbers = Enumerable.Range(0, random.Next(10)).Select(_ => random.Next(1, 300)).ToList();
            noted.UnionWith(numbers);
            log = Add(log, Now + (1000 * round), numbers.Select(Retry), isSegmented);
            Assert.Equal(noted.Count, log.CountAt(Now));
            foreach (var number in Enumerable.Range(1, 300))
                Assert.Equal(noted.Contains(number) ? number : 0, log.FirstSentAfter(Retry(number)).Milliseconds);
        }
    }

    [Fact]
    public void The_earliest_of_two_notes_of_one_change_counts()
    {
        var log = RetryLog.Empty;
        foreach (var time in new[] { 5, 3, 4 })
            log = log.After(Appended(log.Head, [RetryNote.Of(Retry(1) with { FirstSentAfter = new(time) }, Now)]), 0,
                Now);
        Assert.Equal(3, log.FirstSentAfter(Retry(1)).Milliseconds);
    }

    [Fact]
    public void Notes_stay_for_five_minutes()
    {
        var full = Add(RetryLog.Empty, Now, Enumerable.Range(1, 100).Select(Retry));
        Assert.Equal((100, 0), (full.CountAt(Now + 300_000), full.CountAt(Now + 301_000)));
        var later = Add(full, Now + 301_000, [Retry(101)]);
        Assert.Equal((false, true), (later.Lacks(Retry(101)), later.Lacks(Retry(1))));
        Assert.True(full.Trimmed(Now + 301_000, Now + 301_000).Lacks(Retry(1)));
    }

    [Fact, Tier(2)]
    public void Batches_get_more_than_a_million_notes_and_leave_room_for_single_retries()
    {
        var log = RetryLog.Empty;
        for (var first = 1; first <= RetryLog.BulkCapacity; first += RetryLogPage.LargestAppend)
        {
            var notes = Enumerable.Range(first, RetryLogPage.LargestAppend)
                .Select(n => new RetryNote((ulong)n, n, 1001));
            log =
                log.After(RetryLogPage.Of(log.Head.Successor([.. notes], 1, Now), log.Version.Revision + 1), Now, Now);
        }
        var single = Retry(int.MaxValue);
        var room = log.NotesFor([Retry(int.MaxValue - 1) with { Options = ChangeOptions.Bulk }, single], Now, Now);
        Assert.Equal((1_200_000, RetryNote.Of(single, Now)), (log.CountAt(Now), Assert.Single(room)));
        Assert.Single(log.NotesFor([single with { Options = ChangeOptions.Bulk }], Now + 301_000, Now + 301_000));
    }

    [Fact]
    public void Notes_that_were_made_while_the_clocks_were_ahead_expire_five_minutes_after_their_correction()
    {
        var log = Add(RetryLog.Empty, 9 * Now, [Retry(1)], isSegmented: true).Trimmed(Now, Now);
        Assert.Equal((1, 0), (log.CountAt(Now + 300_000), log.CountAt(Now + 301_000)));
    }

    [Fact]
    public void The_time_of_a_clear_is_lowered_once_the_clocks_are_right_again()
    {
        var ahead = RetryLogPage.Of(RetryLog.Empty.Head.Successor([], 2, 9 * Now), 1);
        Assert.Equal(new(2, 2, new(Now)), RetryLogPage.Of(ahead.Successor([], 1, Now), 2).Version);
    }

    private static Change Retry(int number) =>
        Change.Increment(new(1, (ulong)number), 1) with { FirstSentAfter = new(number) };

    private static RetryLog Add(RetryLog log, long now, IEnumerable<Change> retries, bool isSegmented = true)
    {
        var (head, notes) = (log.Head, log.NotesFor(retries, now, now));
        if (isSegmented && head.Count < RetryLogPage.HeadNotes) return log.After(Appended(head, notes), now, now);
        var next = isSegmented ? head.Successor(notes, 1, now) : OfLevel4([.. head.NotesFrom(0), .. notes]);
        return log.After(RetryLogPage.Of(next, head.Version.Revision + 1), now, now);
    }

    /// <summary>As a node of 0.6 writes the whole log while its disk is below level 5.</summary>
    private static Value OfLevel4(RetryNote[] notes)
    {
        byte[] bytes = [1, 0, .. RetryLogPage.EncodeForAppend([.. notes.OrderBy(note => note.Name)]).Bytes.Span];
        return new(bytes, Value.Binary);
    }

    private static RetryLogPage Appended(RetryLogPage head, IReadOnlyList<RetryNote> notes)
    {
        var start = head.Value ?? head.Successor([], 1, Now);
        byte[] joined = [.. start.Bytes.Span, .. RetryLogPage.EncodeForAppend(notes).Bytes.Span];
        return RetryLogPage.Of(new(joined, start.ContentType), head.Version.Revision + 1);
    }
}
