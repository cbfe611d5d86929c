using System.Diagnostics;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Peers;

public sealed class PeerCodecTests
{
    private static readonly Ballot Some = new(3, NodeId.Parse("B"), 2, 1);

    private static readonly TraceParent Parent = new(
        ActivityTraceId.CreateFromString("0af7651916cd43dd8448eb211c80319c"),
        ActivitySpanId.CreateFromString("b7ad6b7169203331"));

    /// <remarks>src/Consensus/Codec/FORMAT.md, Peer requests.</remarks>
    [Fact]
    public void The_trace_of_a_request_is_before_it_and_there_is_only_one()
    {
        const string Trace = "1E0AF7651916CD43DD8448EB211C80319CB7AD6B7169203331";
        var to = new ByteWriter();
        PeerRequestCodec.Write(to, PeerRequest.Ping.Instance with { Trace = Parent });
        Assert.Equal(Trace + "02", Convert.ToHexString(to.Written));
        Assert.True(IsRefused(
            Convert.FromHexString(Trace + Trace + "02"), (ref ByteReader from) => PeerRequestCodec.Read(ref from, 0)));
    }

    [Fact]
    public void Every_request_survives_the_wire()
    {
        PeerRequest[] requests =
        [
            PeerRequest.Ping.Instance,
            new PeerRequest.News(NodeId.Parse("C"), new(true, 1, 2, 3, 4, 5, false, true)),
            new PeerRequest.Changes(long.MaxValue, 500),
            new PeerRequest.Scan("pre", "prefix", 1000),
            new PeerRequest.Scan("", null, 1),
            new PeerRequest.Digest(null, "z"),
            new PeerRequest.Digest("a", null),
            PeerRequest.AskCopyPoint.Instance,
            new PeerRequest.Protocol(new Request.Prepare(Key.From("k"), 2, Some)),
            new PeerRequest.Forward(Key.From("k"), null, 1_800_000_000_000),
            new PeerRequest.Forward(Key.From("k"), null, 5) { Trace = Parent },
            new PeerRequest.Protocol(new Request.Prepare(Key.From("k"), 2, Some)) { Trace = Parent },
            new PeerRequest.Forward(Key.From("k"), new Dispatch(Change.Delete(new(1, 2), 7)), 5),
            new PeerRequest.Forward(
                Key.From("k"),
                new Dispatch(Change.Increment(new(1, 2), -3, Condition.Exists, 99) with { Fingerprint = 4 }),
                5),
            new PeerRequest.Forward(
                Key.From("k"),
                new Dispatch(Change.Set(new(1, 2), new(new byte[] { 1 }, "text/x"), Condition.Absent)),
                5),
        ];
        foreach (var request in requests)
        {
            var to = new ByteWriter();
            PeerRequestCodec.Write(to, request);
            var from = new ByteReader(to.Written);
            Assert.Equal(request, PeerRequestCodec.Read(ref from, 0));
            from.ExpectEnd();
        }
    }

    [Fact]
    public void Every_reply_survives_the_wire()
    {
        Assert.Equal(new PeerReply.Unreachable("gone"), Through(new PeerReply.Unreachable("gone")));
        foreach (var isYielding in new[] { true, false })
        {
            var pong = new PeerReply.Pong(new(true, 1, 2, 3, 4, 5, true, isYielding));
            Assert.Equal(pong, Through(pong));
        }
        var promise = new PeerReply.Protocol(new Reply.Promise(Ballot.None, null, 9));
        Assert.Equal(promise, Through(promise));
        var changed = new ChangedKey(5, Key.From("k"), Some);
        var changes = new PeerReply.Changes([changed, new(6, Key.From("l"), default)]);
        Assert.Equal(changes.Keys, Assert.IsType<PeerReply.Changes>(Through(changes)).Keys);
        var scan = new PeerReply.Scan([Key.From("a"), Key.From("ö")]);
        Assert.Equal(scan.Keys, Assert.IsType<PeerReply.Scan>(Through(scan)).Keys);
    }

    [Fact]
    public void What_replicas_are_compared_by_survives_the_wire()
    {
        var digest = new PeerReply.Digest(3, new("k", 500, ulong.MaxValue, 70_000));
        Assert.Equal(digest, Through(digest));
        Assert.Null(Assert.IsType<PeerReply.Digest>(Through(digest with { Range = default })).Range.End);
        StoredCopy[] held = [default, new(7, 3, Some, true, 9), new(8, 3, Some, false, ulong.MaxValue)];
        var copies = new PeerReply.Copies(3, new Dictionary<NodeId, long> { [NodeId.Parse("C")] = 12 }, held);
        var there = Assert.IsType<PeerReply.Copies>(Through(copies));
        Assert.Equal((3, 12), (there.Epoch, Assert.Single(there.Examined).Value));
        Assert.Equal(held, there.Held);
        var to = new ByteWriter();
        PeerRequestCodec.Write(to, new PeerRequest.Copies([Key.From("a"), Key.From("ö")]));
        var from = new ByteReader(to.Written);
        var request = Assert.IsType<PeerRequest.Copies>(PeerRequestCodec.Read(ref from, 5));
        Assert.Equal((2, 5), (request.Keys.Count, request.ConfigurationEpoch));
    }

    [Fact]
    public void Every_end_of_a_forwarded_operation_survives_the_wire()
    {
        Outcome[] writes =
        [
            new Outcome.Committed(3, true), new Outcome.Committed(4, false, -17),
            new Outcome.ConditionFailed(5), new Outcome.ConditionFailed(null),
            new Outcome.NotANumber(6), new Outcome.Overflow(7), new Outcome.Overflow(null),
            new Outcome.IdempotencyMismatch(), new Outcome.NotApplied("full"),
            new Outcome.InsufficientStorage("The disk of A is nearly full."),
            new Outcome.Unknown("late"),
        ];
        foreach (var write in writes)
        {
            var there = Assert.IsType<PeerReply.Written>(Through(new PeerReply.Written(write)));
            Assert.Equal(write, there.Result);
        }
        var value = new Value(new byte[] { 1, 2, 3 }, "text/x");
        ReadResult[] reads =
        [
            new ReadResult.Found(value, 3, null),
            new ReadResult.Found(value, 3, DateTimeOffset.FromUnixTimeMilliseconds(1_800_000_000_123)),
            new ReadResult.Absent(), new ReadResult.Unavailable("no majority"),
        ];
        foreach (var read in reads)
            Assert.Equal(read, Assert.IsType<PeerReply.ReadDone>(Through(new PeerReply.ReadDone(read))).Result);
    }

    [Fact]
    public void A_cause_travels_as_its_code_whatever_the_reason_says()
    {
        var reasons = new[] { "reworded", ((Outcome.Unknown)Outcome.Forgotten).Reason };
        var outcomes = from cause in Enum.GetValues<Cause>()
                       from reason in reasons
                       from outcome in new Outcome[] { new Outcome.Unknown(reason), new Outcome.NotApplied(reason) }
                       select outcome with { Cause = cause };
        foreach (var outcome in outcomes)
            Assert.All<PeerReply>(
                [
                    new PeerReply.Written(outcome), new PeerReply.Stepped(outcome, null),
                    new PeerReply.Recalled(new(outcome, new(7, new(5)))),
                ],
                reply => Assert.Equal(reply, Through(reply)));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void An_undecided_change_of_the_voters_travels_as_a_flag(bool isUndecided)
    {
        var reply = new PeerReply.VotersChanged(
            new(default, false, "The change may still take effect: try again.", true, isUndecided));
        Assert.Equal(reply, Through(reply));
    }

    [Fact]
    public void A_reason_that_is_too_long_for_the_reader_is_cut_by_the_writer()
    {
        var reply = Assert.IsType<PeerReply.Unreachable>(
            Through(new PeerReply.Unreachable(new string('€', 5000))));
        Assert.StartsWith("€€€", reply.Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("02" + "02" + "0000000000", "whether a node has a vote")]
    [InlineData("06" + "01" + "05" + "02", "whether a change created its key")]
    [InlineData("06" + "0B" + "05" + "02" + "00", "whether an increment created its key")]
    public void A_flag_that_is_neither_0_nor_1_is_refused(string hex, string what)
    {
        var refused = Assert.Throws<CodecException>(() =>
        {
            var from = new ByteReader(Convert.FromHexString(hex));
            PeerReplyCodec.Read(ref from);
        });
        Assert.True(refused.Message == "2 is not a flag.", what);
    }

    [Fact]
    public void A_page_longer_than_any_is_refused_before_room_is_made_for_it()
    {
        var to = new ByteWriter();
        to.Byte(4); // Scan
        to.Number(long.MaxValue);
        Assert.Throws<CodecException>(() =>
        {
            var from = new ByteReader(to.Written);
            PeerReplyCodec.Read(ref from);
        });
    }

    [Fact]
    public void Random_bytes_are_read_or_refused_and_nothing_else()
    {
        var random = new Random(5);
        var (refused, read) = (0, 0);
        foreach (var _ in Fuzz.Seeds(usually: 20_000))
        {
            var bytes = new byte[random.Next(1, 48)];
            random.NextBytes(bytes);
            bytes[0] = (byte)random.Next(22);
            if (IsRefused(bytes, (ref ByteReader from) => PeerRequestCodec.Read(ref from, 0))) refused++;
            else read++;
            if (IsRefused(bytes, (ref ByteReader from) => PeerReplyCodec.Read(ref from))) refused++;
            else read++;
        }
        Assert.True(refused > 0 && read > 0);
    }

    private delegate void Read(ref ByteReader from);

    private static bool IsRefused(byte[] bytes, Read read)
    {
        try
        {
            var from = new ByteReader(bytes);
            read(ref from);
            return false;
        }
        catch (CodecException)
        {
            return true;
        }
    }

    private static PeerReply Through(PeerReply reply)
    {
        var to = new ByteWriter();
        PeerReplyCodec.Write(to, reply);
        var from = new ByteReader(to.Written);
        var read = PeerReplyCodec.Read(ref from);
        from.ExpectEnd();
        return read;
    }
}
