using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;
using OrleansKv.Consensus.Tests.Scripting;

namespace OrleansKv.Consensus.Tests;

/// <summary>When a repeat whose id is not in the entry may be applied.</summary>
/// <remarks>docs/internals/protocol/retries.md, R60.</remarks>
public sealed class RepeatTests
{
    private const int Kept = Limits.AppliedChanges;

    /// <summary>Changes 0 to 19, one a second, of which the first four have left the entry.</summary>
    private static readonly Entry Busy = Apply(
        Entry.Unwritten(1, 0), [.. Enumerable.Range(0, Kept + 4).Select(i => Sent($"c{i}", At(i)))]);

    [Theory]
    [InlineData(2, true)] // c3 was sent after it and has been dropped
    [InlineData(3, true)]
    [InlineData(4, false)]
    [InlineData(12, false)]
    public void It_is_applied_only_if_no_id_was_dropped_since_its_first_attempt(int firstSent, bool isForgotten)
    {
        var repeat = Change("x") with { FirstSentAfter = new(At(firstSent)) };
        var result = Batch.Apply(Busy, [new(repeat, 0)]).Items[0].Result;
        Assert.Equal(isForgotten, result is Outcome.Unknown { IsForgotten: true });
        Assert.Equal(!isForgotten, result is Outcome.Committed);
    }

    [Fact]
    public void It_gets_its_first_result_while_the_entry_has_its_id()
    {
        var repeat = Change("c9") with { FirstSentAfter = new(At(9)) };
        Assert.Equal(new Outcome.Committed(10, false), Batch.Apply(Busy, [new(repeat, 0)]).Items[0].Result);
    }

    [Fact]
    public void One_that_does_not_say_its_age_is_applied_as_before() => Assert.IsType<Outcome.Committed>(
        Batch.Apply(Busy, [new(Change("c1"), 0)]).Items[0].Result);

    [Fact]
    public void An_old_one_is_applied_only_if_the_key_never_lost_an_id()
    {
        var repeat = Change("x") with { FirstSentAfter = OrleansKv.Change.SentLongAgo };
        Assert.IsType<Outcome.Committed>(Batch.Apply(Entry.Unwritten(1, 0), [new(repeat, 0)]).Items[0].Result);
        Assert.Same(Outcome.Forgotten, Batch.Apply(Entry.Unwritten(1, 7), [new(repeat, 0)]).Items[0].Result);
    }

    [Fact]
    public void A_time_that_was_not_known_counts_as_the_next_one_that_is()
    {
        var blind = Apply(Entry.Unwritten(1, 0), [.. Enumerable.Range(0, Kept + 1)
            .Select(i => Sent($"c{i}", long.MaxValue))]);
        Assert.Equal(long.MaxValue, blind.SinceTime);
        Assert.Equal(At(30), Apply(blind, [Sent("y", At(30))]).SinceTime);
    }

    [Fact]
    public void An_entry_is_read_back_with_or_without_times()
    {
        var entry = Apply(Entry.Unwritten(1, 0), [.. Enumerable.Range(0, Kept + 1).Select(i => Change($"c{i}"))]);
        Assert.Equal([entry, Busy], new[] { entry, Busy }.Select(Copy));
    }

    /// <summary>Feature level 2, byte by byte.</summary>
    /// <remarks>src/Consensus/Codec/FORMAT.md.</remarks>
    [Fact]
    public void The_times_have_these_bytes()
    {
        const string Time = "80D095FFBC31";
        var entry = new Entry(1, 5, null, 0, 4, [new(new(1, 2), 5, true, 0, SentBy: 1_700_000_000_000)])
        {
            SinceTime = 1_700_000_000_000,
        };
        var to = new ByteWriter();
        EntryCodec.Write(to, entry);
        Assert.Equal("01" + "05" + "00" + "04" + "02" + Time + "01" + "09010205" + Time, Hex(to));

        to = new ByteWriter();
        var repeat = new Change(new(1, 2), null, default)
        {
            FirstSentAfter = new(1_700_000_000_000),
            RepeatAge = TimeSpan.FromMilliseconds(9),
        };
        ChangeCodec.Write(to, new Dispatch(repeat));
        Assert.Equal("0102" + "80" + Time + "0000" + "00" + "00000000" + "00" + "00" + "00", Hex(to));
    }

    private static string Hex(ByteWriter written) => Convert.ToHexString(written.Written);

    private static long At(int second) => 1_700_000_000_000 + (second * 1000L);

    private static Change Change(string id) => new(Notation.Id(id), new(new byte[] { 1 }, Value.Binary), default);

    private static ChangeAttempt Sent(string name, long time) => new(Change(name)) { LastSentBy = new(time) };

    private static Entry Apply(Entry start, KeyCommand?[] changes) => changes.Aggregate(
        start, (entry, change) => Batch.Apply(entry, [new(change, 0)]).Entry);

    private static Entry Copy(Entry entry)
    {
        var to = new ByteWriter();
        EntryCodec.Write(to, entry);
        var from = new ByteReader(to.Written);
        return EntryCodec.Read(ref from);
    }
}
