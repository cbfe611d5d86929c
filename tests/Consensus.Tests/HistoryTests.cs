using System.Text;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Consensus.Tests;

/// <summary>What changes, limits and time do to the history of an entry, and its bytes.</summary>
/// <remarks>docs/internals/protocol/history.md, R130 to R138.</remarks>
public sealed class HistoryTests
{
    private static readonly HistoryRule Ten = new(Version: 5, Count: 10, Age: 0);
    private static readonly Entry New = Entry.Unwritten(1, 0);

    private ulong _ids;

    [Fact]
    public void A_key_without_a_policy_has_no_history_and_keeps_its_feature_level()
    {
        var entry = Apply(New, Put("a") with { Policy = null }, Put("b") with { Policy = Ten with { Count = 0 } });
        Assert.Null(entry.History);
        Assert.NotNull(Apply(entry, Put("c")).History);
    }

    [Fact]
    public void Changes_that_share_an_accept_are_all_kept_and_a_refused_one_is_not()
    {
        var entry = Apply(New, Put("a"), Put("b", only: Condition.Absent), Put(null), Put("c"), Put("d"));
        Assert.Equal(["a", null, "c"], Past(entry));
    }

    [Fact]
    public void The_value_from_before_the_policy_is_kept_with_its_time()
    {
        var entry = Apply(New, Put("a") with { Policy = null }, Put("b", time: 7) with { Policy = null }, Put("c", 9));
        Assert.Equal(new(2, 7), entry.History!.Past.Oldest);
        Assert.Equal((1, HistoryCut.NoPolicy), (entry.History.Dropped.Revision, entry.History.Cut));
    }

    [Fact]
    public void A_time_is_never_before_that_of_the_previous_change() =>
        Assert.Equal(9, Apply(New, Put("a", time: 9), Put("b", time: 4)).History!.Current.Time);

    [Fact]
    public void A_thousand_revisions_are_kept_and_survive_their_encoding()
    {
        var (entry, all) = (New, Ten with { Count = Limits.HistoryRevisions });
        for (var i = 1; i <= 1200; i++) entry = Apply(entry, Put($"{i}") with { Policy = all });
        Assert.Equal(Enumerable.Range(200, 1000).Select(i => $"{i}"), Past(entry));
        Assert.Equal((199, HistoryCut.Count), (entry.History!.Dropped.Revision, entry.History.Cut));
        Assert.Equal(entry, Decode(Encode(entry)));
    }

    /// <remarks>A batch that is not chosen is built again from the same entry, and both share its buffer.</remarks>
    [Fact]
    public void Two_successors_of_an_entry_do_not_overwrite_each_other()
    {
        for (var (start, i) = (New, 0); i < 30; i++)
        {
            start = Apply(start, Put("x"));
            var (one, other) = (Apply(start, Put("a"), Put("z")), Apply(start, Put("b"), Put("z")));
            Assert.Equal(("a", "b"), (Past(one)[^1], Past(other)[^1]));
        }
    }

    [Fact]
    public void The_value_has_priority_and_the_history_says_that_its_size_has_cut_it()
    {
        var third = new string('x', Limits.ValueBytes / 3);
        var entry = Apply(New, Put(third), Put(third), Put(third), Put(third));
        Assert.Equal((2, HistoryCut.Size), (entry.History!.Past.Count, entry.History.Cut));
        entry = Apply(entry, Put(new string('y', Limits.ValueBytes)));
        Assert.Equal((0, 4), (entry.History!.Past.Count, entry.History.Dropped.Revision));
        var deleted = Apply(entry, Put(null));
        Assert.Equal(Limits.ValueBytes, Assert.Single(Past(deleted))!.Length);
        Assert.Equal(deleted, Decode(Encode(deleted)));
    }

    [Fact]
    public void Without_an_age_only_a_deleted_key_loses_its_history()
    {
        var (living, month) = (Apply(New, Put("a"), Put("b")), (long)Limits.DeletedHistoryAge.TotalMilliseconds);
        Assert.Null(HistoryRules.TrimAt(living, Ten));
        var deleted = Apply(living, Put(null, time: 50));
        Assert.Equal(50 + month, HistoryRules.TrimAt(deleted, Ten));
        Assert.Same(deleted, Trim(deleted, 49 + month));
        Assert.Equal((false, true), (deleted.IsVacant, Trim(deleted, 50 + month).IsVacant));
    }

    [Fact]
    public void An_acceptor_does_not_erase_a_deleted_key_that_has_a_history()
    {
        var ballot = new Ballot(1, new(1), 1, 1);
        var row = new Register(ballot, ballot, Apply(New, Put("a"), Put(null)));
        Assert.Same(row, Acceptor.On(ReplicaState.Initial, row, new Request.Erase(Key.From("k"), 1, ballot)).Row);
    }

    [Fact]
    public void A_newer_version_without_a_policy_ends_the_history_and_an_older_one_does_not()
    {
        var entry = Apply(New, Put("a"), Put("b"));
        Assert.Equal(["a", "b"], Past(Apply(entry, Put("c") with { Policy = new(4, 0, 0) })));
        Assert.Null(Apply(entry, Put("c") with { Policy = new(6, 0, 0) }).History);
    }

    [Fact]
    public void A_restored_history_follows_the_policies_of_its_new_cluster_and_never_raises_a_revision()
    {
        var saved = Apply(Entry.Unwritten(1, 70), Put("a"), Put("b"), Put("c")).History!.ToBackup();
        var change = Put("c").Change with { Options = new() { IsRestore = true, SavedHistory = saved } };
        var restore = new ChangeAttempt(change) { Policy = new(1, Count: 1, Age: 0) };
        var entry = Apply(Entry.Unwritten(1, 73), RoundTrip(change) with { Policy = restore.Policy });
        Assert.Equal(["b"], Past(entry));
        Assert.Equal((74, 74), (entry.Revision, entry.History!.Current.Revision));
        var below = Apply(Entry.Unwritten(1, 72), RoundTrip(change) with { Policy = restore.Policy });
        Assert.Equal((73, false, HistoryCut.NoPolicy), (below.Revision, below.HasPast, below.History!.Cut));
        Assert.Null(Apply(New, restore with { Policy = null }).History);
    }

    /// <remarks>src/Consensus/Codec/FORMAT.md, Histories.</remarks>
    [Fact]
    public void The_bytes_of_a_history_are_those_of_the_format()
    {
        var other = PutValue(new("b"u8.ToArray(), "x/y"), time: 8);
        var history = Apply(New, Put("a", time: 7), other, Put(null, 9), Put("c", 10)).History!;
        Assert.Equal(
            "050A00" + "00" + "0000" + "040A" + "14" + "030107000161" + "0102080003782F790162" + "00030900",
            Convert.ToHexString(history.ToBackup().Span));
    }

    [Fact]
    public void Damaged_bytes_are_refused_or_can_be_read_to_the_end()
    {
        var other = PutValue(new("b"u8.ToArray(), "x/y"));
        var (whole, refused) = (Apply(New, Put("a"), other, Put(null), Put("c")).History!.ToBackup().ToArray(), 0);
        foreach (var (at, value) in whole.Index().SelectMany(_ => Enumerable.Range(0, 256), (one, n) => (one.Index, n)))
        {
            byte[] damaged = [.. whole[..at], (byte)value, .. whole[(at + 1)..]];
            try
            {
                EntryHistory.FromBackup(damaged).Past.From(_ => true).Wanted.ForEach(past => past.ToKeyRevision());
            }
            catch (CodecException)
            {
                refused++;
            }
        }
        Assert.InRange(refused, 1000, whole.Length * 255);
    }

    [Fact]
    public void The_longest_prefix_counts_and_a_policy_of_ordinary_keys_covers_no_application()
    {
        var table = PolicyTable.Of([new("", 1), new("a/b", 3), new("a/", 2), new("a", 4) { Application = "shop" }]);
        table = PolicyTable.Read(table.ToBytes(), version: 7);
        Key[] keys =
        [
            Key.From("z"), Key.From("a/a"), Key.From("a/bc"), Applications.Stored("shop", Key.From("a/b")),
            Applications.Stored("shop", Key.From("z")), Applications.Stored("shop2", Key.From("a")), PolicyTable.Key,
        ];
        Assert.Equal([1, 2, 3, 4, 0, 0, 0], keys.Select(key => table.RuleOf(key).Count));
        Assert.Throws<FormatException>(() => PolicyTable.Read(table.ToBytes().AsSpan(..^1)));
    }

    private ChangeAttempt Put(string? text, long time = 1, Condition only = default) =>
        PutValue(text is null ? null : Value.FromText(text), time, only);

    private ChangeAttempt PutValue(Value? value, long time = 1, Condition only = default) =>
        new(new Change(new(1, ++_ids), value, only)) { Policy = Ten, LastSentBy = new(time) };

    private static Entry Apply(Entry start, params ChangeAttempt[] changes) =>
        Batch.Apply(start, changes.Select(change => new Proposal(change, 0))).Entry;

    private static Entry Trim(Entry entry, long now) =>
        Batch.Apply(entry, [new(new HistoryTrim(Ten, now), 0)]).Entry;

    private static List<string?> Past(Entry entry) => entry.History!.Past.From(_ => true).Wanted
        .ConvertAll(past => past.Value is { } value ? Encoding.UTF8.GetString(value.Bytes.Span) : null);

    private static byte[] Encode(Entry entry)
    {
        var to = new ByteWriter();
        EntryCodec.Write(to, entry);
        return to.ToArray();
    }

    private static Entry Decode(byte[] bytes)
    {
        var from = new ByteReader(bytes);
        return EntryCodec.Read(ref from);
    }

    private static ChangeAttempt RoundTrip(Change change)
    {
        var to = new ByteWriter();
        ChangeCodec.Write(to, new Dispatch(change));
        var from = new ByteReader(to.Written);
        return new(Assert.IsType<Dispatch>(ChangeCodec.Read(ref from)).Change);
    }
}
