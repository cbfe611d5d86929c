using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Peers;

/// <summary>
/// What nodes exchange, byte by byte; Codec/GoldenTests.cs has the messages of the protocol. If one fails, an upgraded
/// node does not understand the others.
/// </summary>
/// <remarks>src/Consensus/Codec/FORMAT.md.</remarks>
public sealed class GoldenTests
{
    private const string KeyHex = "046BC3A979";
    private const string BallotHex = "AC02020203";
    private const string TimeHex = "80D095FFBC31";
    private const string ValueHex = "03612F62" + "03070809";
    private const string GoneHex = "04676F6E65";
    private const string HashHex = "0807060504030201";
    private const string DiskHex = "00112233445566778899AABBCCDDEEFF";
    private const string OtherHex = "F0E1D2C3B4A5968778695A4B3C2D1E0F";
    private const string StatusHex = "01" + "AC02" + "02" + "8001" + TimeHex + "03" + "00" + "01";
    private const string NobodyHex = "00000000000000000000000000000000";
    private const long Time = 1_700_000_000_000;

    private static readonly Key Name = Key.From("k\u00e9y");
    private static readonly Key Z = Key.From("z");
    private static readonly NodeId A = NodeId.Parse("A");
    private static readonly NodeId B = NodeId.Parse("B");
    private static readonly NodeId C = NodeId.Parse("C");
    private static readonly Ballot Second = new(300, B, 2, 3);
    private static readonly Value Some = new(new byte[] { 7, 8, 9 }, "a/b");
    private static readonly OperationId Id = new(1, 2);
    private static readonly Guid Disk = new(Convert.FromHexString(DiskHex));
    private static readonly Guid Other = new(Convert.FromHexString(OtherHex));
    private static readonly PeerStatus Status = new(true, 300, 2, 128, Time, 3, false, true);

    public static IEnumerable<object[]> Requests() => new TheoryData<PeerRequest, string>
    {
        { new PeerRequest.Protocol(new Request.AskEpoch()), "01" + "05" },
        { PeerRequest.Ping.Instance, "02" },
        { new PeerRequest.Changes(300, 500), "03" + "AC02" + "F403" },
        { new PeerRequest.Scan("pre", "prez", 1000), "04" + "03707265" + "047072657A" + "E807" },
        { new PeerRequest.Scan("", null, 1), "04" + "00" + "00" + "01" },
        { Forward(Change.Delete(Id)), Forwarded + "0102" + "00" + "0100" + "00" + "00000000" + "00" + "00" + "00" },
        {
            Forward(Change.Set(Id, Some, Condition.At(300), Time) with { Fingerprint = 0xdeadbeef }),
            Forwarded + "0102" + "00" + "03AC02" + TimeHex + "EFBEADDE" + "00" + "00" + "01" + ValueHex
        },
        {
            Forward(Change.Increment(new(ulong.MaxValue, 3), -65, Condition.Absent) with
            {
                TimeToLive = TimeSpan.FromMilliseconds(300),
            }),
            Forwarded + "FFFFFFFFFFFFFFFFFF0103" + "01" + "0200" + "00" + "00000000" + "8101" + "AC02" + "00"
        },
        {
            Forward(Change.Touch(Id, Time)),
            Forwarded + "0102" + "02" + "0100" + TimeHex + "00000000" + "00" + "00" + "00"
        },
        {
            Forward(new Change(Id, Some, default) { Kind = ChangeKind.Append }.LimitedTo(300)),
            Forwarded + "0102" + "04" + "0000" + "00" + "00000000" + "D804" + "00" + "01" + ValueHex
        },
        {
            Forward(new(Id, Some, default) { Kind = ChangeKind.Append, Options = new() { MaxLength = 300 } }),
            Forwarded + "0102" + "04" + "0000" + "00" + "00000000" + "D804" + "00" + "01" + ValueHex
        },
        { Forward(null), "07" + KeyHex + TimeHex },
        { new PeerRequest.News(C, Status), "08" + "03" + StatusHex },
        { PeerRequest.AskCopyPoint.Instance, "09" },
        { new PeerRequest.Entries([Name, Z]), "1F" + "02" + KeyHex + "017A" },
        { new PeerRequest.Highest(), "20" },
        { new PeerRequest.HandOver(new(3, Second, 7), "z", 300), "21" + "03" + BallotHex + "07" + "017A" + "AC02" },
        { new PeerRequest.Drain(), "23" },
        { new PeerRequest.Heads(null, 300), "24" + "00" + "AC02" + "00" },
        { new PeerRequest.Heads(null, 300) { MayCoverAll = true }, "26" + "00" + "AC02" + "00" },
        { new PeerRequest.Heads("z", 2, new(3, Second, 7)), "24" + "017A" + "02" + "01" + "03" + BallotHex + "07" },
        { new PeerRequest.Copy("z", 300), "25" + "017A" + "AC02" },
        { new PeerRequest.ChangeVoters(null), "22" + "00" },
        { new PeerRequest.ChangeVoters(new(new(2), new(4), new(8))), "2201" + "02000000" + "04000000" + "08000000" },
        { new PeerRequest.Digest(null, "z"), "14" + "00" + "017A" },
        { new PeerRequest.Copies([Name, Z]), "15" + "02" + KeyHex + "017A" },
        { new PeerRequest.Rows(new(new("a", "z"), true, false), 300), "16" + "0161" + "01017A" + "0100" + "AC02" },
        {
            new PeerRequest.Page(new(new("a", null), false, true), 300, 5) { Snapshot = 7, WithEntries = true },
            "28" + "0161" + "00" + "0001" + "AC02" + "05" + "07" + "01" + "00"
        },
        {
            new PeerRequest.Page(new(new("a", null), false, true), 300, 5) { SkipsHistories = true },
            "28" + "0161" + "00" + "0001" + "AC02" + "05" + "00" + "00" + "01"
        },
        { new PeerRequest.Cut(7, new(0b1100)), "29" + "07" + "0C000000" },
        { new PeerRequest.Release(7), "2A" + "07" },
        {
            new PeerRequest.Block(new(new("a", null), false, false), 5, 7) { WithRecords = true },
            "46" + "0161" + "00" + "0000" + "05" + "07"
        },
        { new PeerRequest.JoinCut(7), "47" + "07" },
        { new PeerRequest.Align(new(0b1100), Holds: true), "48" + "0C000000" + "01" },
        { new PeerRequest.AlignedCut(300, [7, 8]), "49" + "AC02" + "02" + "0708" },
        { new PeerRequest.Renew(7, IsFinished: true), "4A" + "07" + "01" },
        { new PeerRequest.Census(new(new("a", null), false, false)), "2C" + "0161" + "00" + "0000" },
        { new PeerRequest.Block(new(new("a", null), false, false), 5, 7), "2D" + "0161" + "00" + "0000" + "05" + "07" },
        { new PeerRequest.Count(new(new("a", null), false, false), 5), "2B" + "0161" + "00" + "0000" + "05" },
        { new PeerRequest.Ballots([Name, Z]), "17" + "02" + KeyHex + "017A" },
        { new PeerRequest.Next(new(new("", null), false, true)), "18" + "00" + "00" + "0001" },
        {
            Forward(Change.Delete(Id) with { Options = ChangeOptions.Bulk }, new(300, 3, new(Time))),
            Forwarded + "0102" + "60" + "AC0203" + TimeHex + "00" + "0100" + "00" + "00000000" + "00" + "00" + "00"
        },
        {
            new PeerRequest.Forward(Name, new OutcomeLookup(Id, 0xdeadbeef, new(300, 3, new(Time))), Time),
            Forwarded + "0102" + "40" + "AC0203" + TimeHex + "01" + "0300" + "00" + "EFBEADDE" + "00" + "00" + "00"
        },
        { new PeerRequest.ForwardStep(Name, null, Time), "32" + KeyHex + "00" + TimeHex },
        {
            new PeerRequest.ForwardStep(Name, new LockStep.Take(new(new(B, 5, 300), Time)), Time),
            "32" + KeyHex + "01" + "0205AC02" + TimeHex + TimeHex
        },
        {
            new PeerRequest.ForwardStep(
                Name, new LockStep.Release(new(B, 5, 300), new(null, 0, new(Id, 7, false, 0))), Time),
            "32" + KeyHex + "02" + "0205AC02" + "01" + "00" + "00" + "00010207" + TimeHex
        },
        { new PeerRequest.GrainRead(new(Name, 1, Second)), "3C" + "04" + "01" + KeyHex + BallotHex },
        {
            new PeerRequest.Accepts([new(Name, 3, Second, new(3, 7, Some, 0, 7, []))]),
            "3D" + "01" + "02" + "03" + KeyHex + BallotHex + "03070007" + "01" + ValueHex + "00"
        },
        { new PeerRequest.ForwardMany([], 300), "3E" + "AC02" + "00" },
        { new PeerRequest.Wound(new(B, 5, 300)), "33" + "0205AC02" },
        {
            new PeerRequest.Recall(new(Name, Id, 0xdeadbeef, new(Time), new(300, new(5)))),
            "19" + KeyHex + "0102" + "EFBEADDE" + TimeHex + "AC0205"
        },
    };

    public static IEnumerable<object[]> Replies() => new TheoryData<PeerReply, string>
    {
        { new PeerReply.Protocol(Reply.Acceptance.Instance), "01" + "02" },
        { new PeerReply.Pong(Status), "02" + StatusHex },
        {
            new PeerReply.Changes([new(300, Name, Second), new(301, Z, default)]) { Epoch = 3 },
            "03" + "02" + "AC02" + KeyHex + BallotHex + "AD02" + "017A" + "00" + "03"
        },
        { new PeerReply.Scan([Name, Z]), "04" + "02" + KeyHex + "017A" },
        { new PeerReply.Rows(3, [new(Z, true)], "z"), "16" + "03" + "01017A" + "01" + "017A01" },
        {
            new PeerReply.Page(3, [new(Z, Second, true)], "z", 9) { IsBusy = true, Reconciled = Second },
            "28" + "03" + "01017A" + "09" + "01" + BallotHex + "01" + "017A" + BallotHex + "01" + "00"
        },
        { new PeerReply.Snapshot("z"), "29" + "017A" },
        {
            new PeerReply.Count(2, new(4, 5), new(3, [new(Z, false)], null)) { Last = "a" },
            "2B" + "02000000" + "0400000000000000" + "0500000000000000" + "03" + "00" + "01" + "017A00" + "010161"
        },
        { new PeerReply.Ballots(3, [new(Second, true), default]), "17" + "03" + "02" + BallotHex + "01" + "0000" },
        { new PeerReply.Entries([new(default, null)]), "1F" + "01" + "00" },
        { new PeerReply.Highest(new(Second, 300)), "20" + BallotHex + "AC02" },
        { new PeerReply.HandedOver([(Name, Second)], "z"), "21" + "01" + KeyHex + BallotHex + "017A" },
        { new PeerReply.VotersChanged(new(new(6), false, "gone", true)), "22" + "06000000" + "00" + GoneHex + "0100" },
        {
            new PeerReply.Heads(new(new(4, 5), 2, "z"), 300, true),
            "24" + "0400000000000000" + "0500000000000000" + "02000000" + "017A" + "AC02" + "01"
        },
        {
            new PeerReply.Copied([new(Name, 3, Second, new(3, 7, Some, 0, 7, []))], "z"),
            "25" + "01" + KeyHex + BallotHex + "03070007" + "01" + ValueHex + "00" + "017A"
        },
        { new PeerReply.GrainAnswer(new Reply.ReadAnswer(Second, null), null), "3C" + "06" + BallotHex + "00" + "00" },
        {
            new PeerReply.GrainAnswer(new Reply.StaleEpoch(2), new(Second, new(3, 7, Some, 0, 7, []))),
            "3C" + "0502" + BallotHex + "01" + "03070007" + "01" + ValueHex + "00"
        },
        { new PeerReply.Accepts([Reply.Acceptance.Instance, new Reply.StaleEpoch(2)]), "3D" + "02" + "02" + "0502" },
        { new PeerReply.WrittenMany([null, null]), "3E" + "02" + "00" + "00" },
        { new PeerReply.Pong(Status with { ActiveSilos = new(6) }), "02" + StatusHex[..^2] + "05" + "06000000" },
        { new PeerReply.Pong(Status with { Reconciled = Second }), "02" + StatusHex[..^2] + "21" + BallotHex },
        {
            new PeerReply.Pong(Status with
            {
                Speed = new() { LatePeers = new(8), Reads = new(7, IsSlow: true), Commits = new(9, IsSlow: false) },
            }),
            "02" + StatusHex[..^2] + "11" + "08000000" + "00000000" + "00" + "0701" + "0900" + "00"
        },
        {
            new PeerReply.Pong(Status with { Speed = new() { Recovering = new(4), IsSwamped = true } }),
            "02" + StatusHex[..^2] + "11" + "00000000" + "04000000" + "01" + "0000" + "0000" + "00"
        },
        { new PeerReply.Census(3, null), "2C" + "03" + "00" },
        {
            new PeerReply.Census(3, new(2, 1, new(4, 5), 0)),
            "2C" + "03" + "01" + "0200000000000000" + "0100000000000000" + "0400000000000000" + "0500000000000000"
            + "0000000000000000" + "0000000000000000"
        },
        {
            new PeerReply.Block(3, new(4, 5), null, 9) { IsBusy = true },
            "2D" + "03" + "0400000000000000" + "0500000000000000" + "00" + "09" + "01"
        },
        {
            new PeerReply.Block(3, new(4, 5), null, 9) { Records = new() },
            "46" + "03" + "0400000000000000" + "0500000000000000" + "00" + "09" + "00" + "00"
        },
        { new PeerReply.Joined(7, new(0b1100)), "47" + "07" + "0C000000" },
        { new PeerReply.Aligned(3, 300), "48" + "03" + "AC02" },
        { new PeerReply.Next(Z), "18" + "01" + "017A" },
        { new PeerReply.Message([1, 2]), "38" + "020102" },
        { new PeerReply.Recalled(new(null, new(300, new(Time)))), "19" + "00" + "AC02" + TimeHex },
        { new PeerReply.Recalled(new(new Outcome.Committed(7, true), new(7, new(5)))), "1901" + "010701" + "0705" },
        {
            new PeerReply.Stepped(
                new Outcome.Committed(7, false), Entry.Unwritten(1, 7) with { Lock = new(new(B, 5, 300), Time) }),
            "32" + "010700" + "01" + "01070007" + "04" + "0205AC02" + TimeHex + "00"
        },
        { new PeerReply.Unreachable("gone"), "05" + GoneHex },
        { new PeerReply.CopyPoint(2, 300, true) { Reconciled = Second }, "09" + "02" + "AC02" + "01" + BallotHex },
        {
            new PeerReply.Digest(3, new("z", 500, 0x0102030405060708, 300)),
            "14" + "03" + "017A" + "F403" + HashHex + "AC02"
        },
        {
            new PeerReply.Copies(
                3, new Dictionary<NodeId, long> { [C] = 300 }, [new(7, 2, Second, true, 0x0102030405060708)]),
            "15" + "03" + "01" + "03AC02" + "01" + "07" + "02" + BallotHex + "01" + HashHex
        },
    };

    /// <summary>How forwarded operations end.</summary>
    public static IEnumerable<object[]> Outcomes() => new TheoryData<PeerReply, string>
    {
        { new PeerReply.Written(new Outcome.Committed(300, true)), "06" + "01" + "AC02" + "01" },
        { new PeerReply.Written(new Outcome.ConditionFailed(300)), "06" + "02" + "AC02" },
        { new PeerReply.Written(new Outcome.ConditionFailed(null)), "06" + "02" + "00" },
        { new PeerReply.Written(new Outcome.IdempotencyMismatch()), "06" + "03" },
        { new PeerReply.Written(new Outcome.NotApplied("gone")), "06" + "04" + GoneHex + "00" },
        { new PeerReply.Written(new Outcome.Unknown("gone")), "06" + "05" + GoneHex + "00" },
        { new PeerReply.Written(new Outcome.Unknown("gone") { Cause = Cause.Forgotten }), "0605" + GoneHex + "07" },
        { new PeerReply.Written(new Outcome.Overdue()), "06" + "11" },
        { new PeerReply.Written(new Outcome.NotANumber(300)), "06" + "09" + "AC02" },
        { new PeerReply.Written(new Outcome.Overflow(300)), "06" + "0A" + "AC02" },
        { new PeerReply.Written(new Outcome.Committed(300, false, -65)), "06" + "0B" + "AC02" + "00" + "8101" },
        { new PeerReply.Written(new Outcome.InsufficientStorage("gone")), "06" + "0C" + GoneHex },
        { new PeerReply.Written(new Outcome.Committed(300, false) { Value = Some }), "060DAC0200" + ValueHex },
        { new PeerReply.Written(new Outcome.Fenced(300, 3, new(7, new(Time)))), "0610" + "AC020307" + TimeHex },
        { new PeerReply.Written(new Outcome.WrongType("gone")), "06" + "0E" + GoneHex },
        { new PeerReply.Written(new Outcome.TooLong("gone")), "06" + "0F" + GoneHex },
        {
            new PeerReply.ReadDone(new ReadResult.Found(Some, 300, DateTimeOffset.FromUnixTimeMilliseconds(Time))),
            "07" + "06" + "AC02" + TimeHex + ValueHex
        },
        { new PeerReply.ReadDone(new ReadResult.Absent()), "07" + "07" },
        { new PeerReply.ReadDone(new ReadResult.Unavailable("gone")), "07" + "08" + GoneHex },
    };

    /// <summary>Without the checksum at the end.</summary>
    public static IEnumerable<object[]> Hellos() => new TheoryData<Hello, string>
    {
        {
            new(B, Disk, "A,B", false, null) { Starts = StartHistory.First(Other) },
            "03" + "02" + DiskHex + "03412C42" + "00" + "00" + NobodyHex + "01" + "01" + OtherHex + "00" + "00" + "00"
        },
        {
            new(A, Disk, "A,B", true, new(Other, 1, [new(A, Disk), new(B, Other)]), Other)
            {
                Starts = new(300, [new(Other, 301), new(Disk, 0)]),
                IsLost = true,
                Seen = new(B, Other, 3, Disk, 300),
            },
            "03" + "01" + DiskHex + "03412C42" + "01"
                + "01" + OtherHex + "01" + "02" + "01" + DiskHex + "02" + OtherHex
                + OtherHex + "AC02" + "02" + OtherHex + "AD02" + DiskHex + "00"
                + "01" + "01" + "02" + OtherHex + "03" + DiskHex + "AC02"
        },
        {
            new(A, Disk, "A,B", true, new(Other, 2, [new(A, Disk), new(B, Guid.Empty)])
            {
                Next = [new(A, Disk), new(B, Other) { Joined = 2 }],
                IsLegacyReplacement = true,
            })
            {
                Starts = StartHistory.First(Other),
            },
            "03" + "01" + DiskHex + "03412C42" + "01"
                + "01" + OtherHex + "02" + "81" + "01" + DiskHex + "01" + "01" + "02" + OtherHex + "01"
                + NobodyHex + "01" + "01" + OtherHex + "00" + "00" + "00"
        },
        {
            new(A, Disk, "A,B", true, new(Other, 2, [new(A, Disk)]) { Next = [new(B, Other) { Joined = 2 }] })
            {
                Starts = StartHistory.First(Other),
                Invites = Disk,
            },
            "03" + "01" + DiskHex + "03412C42" + "01"
                + "01" + OtherHex + "02" + "81" + "01" + DiskHex + "01" + "02" + "01" + "02" + OtherHex + "02"
                + NobodyHex + "01" + "01" + OtherHex + "00" + "00" + "00" + DiskHex
        },
    };

    private const string Forwarded = "06" + KeyHex + TimeHex;

    [Theory]
    [MemberData(nameof(Requests))]
    internal void A_request_has_these_bytes(PeerRequest request, string hex)
    {
        Assert.Equal(hex, Written(to => PeerRequestCodec.Write(to, request)));
        var from = new ByteReader(Convert.FromHexString(hex));
        var read = PeerRequestCodec.Read(ref from, 0);
        from.ExpectEnd();
        Assert.Equal(hex, Written(to => PeerRequestCodec.Write(to, read)));
    }

    [Theory]
    [MemberData(nameof(Replies))]
    [MemberData(nameof(Outcomes))]
    internal void A_reply_has_these_bytes(PeerReply reply, string hex)
    {
        Assert.Equal(hex, Written(to => PeerReplyCodec.Write(to, reply)));
        var from = new ByteReader(Convert.FromHexString(hex));
        var read = PeerReplyCodec.Read(ref from);
        from.ExpectEnd();
        Assert.Equal(hex, Written(to => PeerReplyCodec.Write(to, read)));
    }

    [Theory]
    [MemberData(nameof(Hellos))]
    internal void A_hello_has_these_bytes(Hello hello, string hex)
    {
        ArgumentNullException.ThrowIfNull(hello);
        var bytes = Convert.FromHexString(hex);
        byte[] whole = [.. bytes, .. BitConverter.GetBytes(Crc32C.Of(bytes))];
        Assert.Equal(Convert.ToHexString(whole), Convert.ToHexString(hello.Encode()));
        Assert.Equal(hello, Hello.Decode(whole));
    }

    [Fact]
    public void Every_kind_of_message_and_outcome_is_in_the_tables()
    {
        var messages = Requests().Concat(Replies()).Concat(Outcomes()).Select(row => row[0]).ToList();
        var writes = messages.OfType<PeerReply.Written>().Select(message => message.Result);
        var reads = messages.OfType<PeerReply.ReadDone>().Select(message => message.Result);
        var pinned = messages.Concat(writes).Concat(reads).Select(example => example.GetType());
        Type[] kinds = [typeof(PeerRequest), typeof(PeerReply), typeof(Outcome), typeof(ReadResult)];
        Assert.Empty(kinds.SelectMany(kind => kind.GetNestedTypes()).Where(type => !type.IsAbstract).Except(pinned));
    }

    [Fact]
    public void The_numbers_of_causes_are_fixed() => Assert.Equal(
        "0 None, 1 Locked, 2 LockedTooLong, 3 RetryLogIsBehind, 4 RetryLogIsFull, 5 AskOwner, 6 Overloaded, "
        + "7 Forgotten, 8 OwnerSilent, 9 SearchUnanswered, 10 TooMuchWritten, 11 AnswerLost",
        string.Join(", ", Enum.GetValues<Cause>().Select(cause => $"{cause:D} {cause}")));

    [Fact]
    public void Any_change_with_a_closing_fence_is_read_as_an_outcome_lookup()
    {
        var from = new ByteReader(Convert.FromHexString(
            Forwarded + "0102" + "40" + "AC0203" + TimeHex + "01" + "0100" + "00" + "00000000" + "00" + "00" + "00"));
        var read = Assert.IsType<PeerRequest.Forward>(PeerRequestCodec.Read(ref from, 0));
        from.ExpectEnd();
        Assert.Equal(new OutcomeLookup(Id, 0, new(300, 3, new(Time))), read.Request);
    }

    private static PeerRequest.Forward Forward(Change? change, Fence? fence = null) =>
        new(Name, change is null ? null : new Dispatch(change, fence), Time);

    private static string Written(Action<ByteWriter> write)
    {
        var to = new ByteWriter();
        write(to);
        return Convert.ToHexString(to.Written);
    }
}
