using OrleansKv.Consensus;

namespace OrleansKv.Storage.Tests;

public sealed class BallotFingerprintsTests
{
    private static readonly Key K = Key.From("k");
    private static readonly Ballot Accepted = new(7, Samples.B, 3, 2);

    public static IEnumerable<object?[]> Others => new TheoryData<Ballot, long>
    {
        { Accepted with { Counter = 8 }, 1 },
        { Accepted with { Node = Samples.A }, 1 },
        { Accepted with { Boot = 4 }, 1 },
        { Accepted with { Seq = 3 }, 1 },
        { Accepted with { Boot = 2, Seq = 3 }, 1 },
        { Accepted, 2 },
    };

    [Theory]
    [MemberData(nameof(Others))]
    internal void Another_ballot_epoch_or_key_is_not_the_one_that_was_noted(Ballot other, long epoch)
    {
        var seen = new BallotFingerprints(2); // every key in one bucket
        Note(seen, K);
        Assert.True(seen.Contains(K, Accepted, 1));
        Assert.False(seen.Contains(K, other, epoch));
        Assert.False(seen.Contains(Key.From("l"), Accepted, 1));
    }

    [Theory]
    [InlineData(600)]
    [InlineData(4095)]
    [InlineData(1 << 20)]
    public void A_stand_in_has_the_change_number_of_its_row_and_nearly_its_size(int bytes)
    {
        var seen = new BallotFingerprints(8);
        seen.Set(K, RowOf(K) with { Bytes = bytes });
        var standIn = seen.StandIn(K, Accepted, 1)!;
        Assert.Equal(1L << 40, standIn.Change);
        Assert.InRange(standIn.Bytes, bytes - (bytes / 8), bytes);
    }

    [Fact]
    public void Nothing_stands_in_for_a_locked_row()
    {
        var seen = new BallotFingerprints(8);
        var locked = Samples.Accepted(1, "v").Entry! with { Lock = new(default, 1) };
        seen.Set(K, new(K, new(Accepted, Accepted, locked), 1));
        Assert.True(seen.Contains(K, Accepted, 1));
        Assert.Null(seen.StandIn(K, Accepted, 1));
    }

    [Fact]
    public void A_forgotten_fingerprint_is_not_found()
    {
        var seen = new BallotFingerprints(1024);
        Note(seen, K);
        seen.Set(K, null);
        Assert.False(seen.Contains(K, Accepted, 1));
    }

    [Fact]
    public void Nine_in_ten_keys_stay_known_while_they_change_if_there_are_half_again_as_many_slots()
    {
        var seen = new BallotFingerprints(6000);
        foreach (var key in Samples.Keys(4000).Concat(Samples.Keys(4000))) Note(seen, key);
        Assert.InRange(Samples.Keys(4000).Count(key => seen.Contains(key, Accepted, 1)), 3600, 4000);
    }

    [Fact]
    public void A_table_that_has_grown_knows_an_earlier_row_until_it_changes_or_is_erased()
    {
        var small = new BallotFingerprints(8);
        var erased = Key.From("erased");
        Note(small, K);
        Note(small, erased);
        var grown = small.GrownTo(64);
        Assert.True(grown.Contains(K, Accepted, 1) && grown.Contains(erased, Accepted, 1));

        grown.Set(K, new(K, Samples.Accepted(9, "later"), 2));
        grown.Set(erased, null);
        Assert.False(grown.Contains(K, Accepted, 1) || grown.Contains(erased, Accepted, 1));
    }

    private static void Note(BallotFingerprints seen, Key key) => seen.Set(key, RowOf(key));

    private static StoredRow RowOf(Key key) =>
        new(key, new(Accepted, Accepted, Samples.Accepted(1, "v").Entry), 1L << 40);
}
