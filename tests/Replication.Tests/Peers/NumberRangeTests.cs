using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Consensus;
using OrleansKv.Replication.Support;

namespace OrleansKv.Replication.Peers;

/// <summary>Each number of a message at the end of its range, and one beyond it.</summary>
public sealed class NumberRangeTests
{
    private static readonly DateTimeOffset Now = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly long Highest = Now.ToUnixTimeMilliseconds() * 1000;
    private static readonly NodeId B = NodeId.Parse("B");
    private static readonly Key K = Key.From("k");

    private readonly FakeTimeProvider _time = new(Now);
    private readonly NumberRange _range;

    public NumberRangeTests() => _range = new(NodeId.Parse("A"), _time, NullLogger.Instance);

    public static TheoryData<string> Numbers => [.. Messages.Keys];

    /// <summary>The last valid value of a number, and a message with it.</summary>
    private static Dictionary<string, (long Last, Func<long, PeerReply> Reply)> Messages => new()
    {
        ["promised counter"] = (Highest, n => Protocol(new Reply.Rejected(new(n, B, 1, 1)))),
        ["promised seq"] = (Highest, n => Protocol(new Reply.Rejected(new(1, B, 1, n)))),
        ["promised boot"] = (NumberRange.LastBallotBoot, n => Protocol(new Reply.Rejected(new(1, B, n, 1)))),
        ["stale epoch"] = (Highest, n => Protocol(new Reply.StaleEpoch(n))),
        ["current epoch"] = (Highest, n => Protocol(new Reply.CurrentEpoch(n))),
        ["revision of a promise"] =
            (Limits.RevisionFloor + Highest, n => Protocol(new Reply.Promise(Ballot.None, null, n))),
        ["revision of an entry"] =
            (Limits.RevisionFloor + Highest, n => Protocol(new Reply.ReadAnswer(new(1, B, 1, 1), Entry(n, 0)))),
        ["expiry of an entry"] =
            (NumberRange.LastTime, n => Protocol(new Reply.ReadAnswer(new(1, B, 1, 1), Entry(1, n)))),
        ["epoch of a status"] = (Highest, n => new PeerReply.Pong(new(true, 1, 1, 1, 1, n, false))),
        ["clock of a status"] = (NumberRange.LastTime, n => new PeerReply.Pong(new(true, 1, 1, 1, n, 1, false))),
        ["last change"] = (Limits.LastChange, n => new PeerReply.Pong(new(true, n, 1, 1, 1, 1, false))),
        ["change"] = (Limits.LastChange, n => new PeerReply.Changes([new(1, K, Ballot.None), new(n, K, Ballot.None)])),
        ["epoch to copy"] = (Highest, n => new PeerReply.CopyPoint(n, 1, true)),
        ["floor to copy"] = (Limits.RevisionFloor + Highest, n => new PeerReply.CopyPoint(1, n, true)),
    };

    [Theory, MemberData(nameof(Numbers))]
    public void A_reply_with_the_highest_number_counts_and_one_above_counts_as_lost(string number)
    {
        var (last, reply) = Messages[number];
        var valid = reply(last);
        Assert.Same(valid, _range.Checked(valid));
        Assert.IsType<PeerReply.Unreachable>(_range.Checked(reply(last + 1)));
        Assert.IsType<PeerReply.Unreachable>(_range.Checked(reply(long.MaxValue)));
    }

    [Fact]
    public void The_range_of_counters_grows_faster_than_a_cluster_counts()
    {
        var raised = Protocol(new Reply.CurrentEpoch(Highest + 1));
        Assert.IsType<PeerReply.Unreachable>(_range.Checked(raised));
        _time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Same(raised, _range.Checked(raised));
    }

    /// <summary>A million terms and clears a second for fifty years.</summary>
    [Fact]
    public void What_happened_while_a_node_was_away_for_years_is_accepted()
    {
        const long FiftyYears = 50L * 365 * 86_400 * 1_000_000;
        var prepare = new Request.Prepare(K, FiftyYears, new(FiftyYears, B, 1, 0));
        Assert.Null(_range.ProblemOf(new PeerRequest.Protocol(prepare)));
    }

    [Fact]
    public void Keys_can_be_written_after_a_restore_with_the_highest_floor()
    {
        var accept = new Request.Accept(K, 1, new(1, B, 1, 1), Entry(Limits.RevisionFloor + 1, 0));
        Assert.Null(_range.ProblemOf(new PeerRequest.Protocol(accept)));
        Assert.Null(_range.ProblemOf(new PeerRequest.Protocol(new Request.RaiseFloor(Limits.RevisionFloor))));
    }

    /// <summary>A machine without a battery starts in 1970 until it has asked for the time.</summary>
    [Fact]
    public void A_node_whose_clock_was_reset_accepts_the_counters_of_the_others()
    {
        var range = new NumberRange(B, new FakeTimeProvider(DateTimeOffset.UnixEpoch), NullLogger.Instance);
        var usual = Protocol(new Reply.CurrentEpoch(1_000_000_000_000_000));
        Assert.Same(usual, range.Checked(usual));
    }

    private static PeerReply.Protocol Protocol(Reply reply) => new(reply);

    private static Entry Entry(long revision, long expires) => new(1, revision, Bench.Text("v"), expires, 0, []);
}
