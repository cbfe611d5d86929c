using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Peers;

/// <summary>The messages of the peer stream as bytes.</summary>
internal static class PeerCodec
{
    private enum Kind : byte
    {
        Protocol = 1,
        Ping = 2,
        Changes = 3,
        Scan = 4,
        Unreachable = 5,
        ForwardedChange = 6,
        ForwardedRead = 7,
        News = 8,
        CopyPoint = 9,
        Reconfigure = 10,
        Digest = 20,
        Copies = 21,
        Rows = 22,
        Ballots = 23,
        Next = 24,
        Recall = 25,
        Traced = 30,
        Page = 40,
        Cut = 41,
        Release = 42,
        Count = 43,
        Entries = 31,
        Highest = 32,
        HandOver = 33,
        ChangeVoters = 34,
        Drain = 35,
        Heads = 36,
        Copy = 37,
        Step = 50,
        Wound = 51,
        Message = 56,
        GrainRead = 60,
    }

    /// <summary>A flag in the last byte of a status: the active silos follow.</summary>
    private const int WithSilos = 4;

    public static void Write(ByteWriter to, PeerRequest request)
    {
        if (request.Trace is { } trace)
        {
            to.Byte((byte)Kind.Traced);
            trace.Write(to);
        }
        switch (request)
        {
            case PeerRequest.Protocol m:
                to.Byte((byte)Kind.Protocol);
                RequestCodec.Write(to, m.Request);
                break;
            case PeerRequest.GrainRead m:
                to.Byte((byte)Kind.GrainRead);
                RequestCodec.Write(to, m.Read);
                break;
            case PeerRequest.Ping:
                to.Byte((byte)Kind.Ping);
                break;
            case PeerRequest.News m:
                to.Byte((byte)Kind.News);
                to.Node(m.Node);
                Write(to, m.Status);
                break;
            case PeerRequest.Changes m:
                to.Byte((byte)Kind.Changes);
                to.Number(m.Since);
                to.Number(m.Limit);
                break;
            case PeerRequest.AskCopyPoint:
                to.Byte((byte)Kind.CopyPoint);
                break;
            case PeerRequest.Reconfigure m:
                to.Byte((byte)Kind.Reconfigure);
                to.Node(m.Node);
                to.Guid(m.Disk);
                break;
            case PeerRequest.Drain:
                to.Byte((byte)Kind.Drain);
                break;
            case PeerRequest.ChangeVoters m:
                to.Byte((byte)Kind.ChangeVoters);
                HandoverCodec.Write(to, m);
                break;
            case PeerRequest.Forward m:
                to.Byte((byte)(m.Change is null ? Kind.ForwardedRead : Kind.ForwardedChange));
                EntryCodec.Write(to, m.Key);
                to.Number(m.Deadline);
                if (m.Change is { } change) ChangeCodec.Write(to, change);
                break;
            case PeerRequest.ForwardStep m:
                to.Byte((byte)Kind.Step);
                EntryCodec.Write(to, m.Key);
                LockCodec.WriteStep(to, m.Step);
                to.Number(m.Deadline);
                break;
            case PeerRequest.Wound m:
                to.Byte((byte)Kind.Wound);
                LockCodec.Write(to, m.Attempt);
                break;
            case PeerRequest.Message m:
                to.Byte((byte)Kind.Message);
                to.Bytes(m.Bytes);
                break;
            case PeerRequest.Recall m:
                to.Byte((byte)Kind.Recall);
                RecallCodec.Write(to, m.Query);
                break;
            default:
                WriteOfManyKeys(to, request);
                break;
        }
    }

    private static void WriteOfManyKeys(ByteWriter to, PeerRequest request)
    {
        switch (request)
        {
            case PeerRequest.Scan m:
                to.Byte((byte)Kind.Scan);
                to.Text(m.Prefix);
                to.Text(m.After ?? "");
                to.Number(m.Limit);
                break;
            case PeerRequest.Digest m:
                to.Byte((byte)Kind.Digest);
                ComparisonCodec.Write(to, m);
                break;
            case PeerRequest.Copies m:
                to.Byte((byte)Kind.Copies);
                ListingCodec.Write(to, m.Keys);
                break;
            case PeerRequest.Rows m:
                to.Byte((byte)Kind.Rows);
                ListingCodec.Write(to, m);
                break;
            case PeerRequest.Ballots m:
                to.Byte((byte)Kind.Ballots);
                ListingCodec.Write(to, m.Keys);
                break;
            case PeerRequest.Page m:
                to.Byte((byte)Kind.Page);
                PageCodec.Write(to, m);
                break;
            case PeerRequest.Count m:
                to.Byte((byte)Kind.Count);
                PageCodec.Write(to, m);
                break;
            case PeerRequest.Cut m:
                to.Byte((byte)Kind.Cut);
                PageCodec.Write(to, m);
                break;
            case PeerRequest.Release m:
                to.Byte((byte)Kind.Release);
                to.Number(m.Id);
                break;
            case PeerRequest.Entries m:
                to.Byte((byte)Kind.Entries);
                ListingCodec.Write(to, m.Keys);
                break;
            case PeerRequest.Highest:
                to.Byte((byte)Kind.Highest);
                break;
            case PeerRequest.HandOver m:
                to.Byte((byte)Kind.HandOver);
                HandoverCodec.Write(to, m);
                break;
            case PeerRequest.Heads m:
                to.Byte((byte)Kind.Heads);
                HandoverCodec.Write(to, m);
                break;
            case PeerRequest.Copy m:
                to.Byte((byte)Kind.Copy);
                HandoverCodec.Write(to, m);
                break;
            case PeerRequest.Next m:
                to.Byte((byte)Kind.Next);
                ListingCodec.Write(to, m.Keys);
                break;
            default:
                throw new InvalidOperationException($"{request.GetType().Name} has no format.");
        }
    }

    /// <param name="configuration">The configuration epoch of the frame.</param>
    public static PeerRequest ReadRequest(ref ByteReader from, long configuration)
    {
        var kind = (Kind)from.Byte();
        if (kind != Kind.Traced) return ReadRequest(ref from, kind, configuration);
        var trace = TraceParent.Read(ref from);
        return ReadRequest(ref from, (Kind)from.Byte(), configuration) with { Trace = trace };
    }

    /// <summary>The frequent requests get their configuration without a copy.</summary>
    private static PeerRequest ReadRequest(ref ByteReader from, Kind kind, long configuration)
    {
        if (kind == Kind.Protocol)
            return new PeerRequest.Protocol(RequestCodec.Read(ref from)) { ConfigurationEpoch = configuration };
        if (kind == Kind.GrainRead)
            return new PeerRequest.GrainRead(ReadGet(ref from)) { ConfigurationEpoch = configuration };
        var request = ReadRequest(ref from, kind);
        return request.IsOfConfiguration ? request with { ConfigurationEpoch = configuration } : request;
    }

    private static PeerRequest ReadRequest(ref ByteReader from, Kind kind) => kind switch
    {
        Kind.Ping => PeerRequest.Ping.Instance,
        Kind.Changes => new PeerRequest.Changes(from.Number(), Count(from.Number())),
        Kind.Scan => ReadScan(ref from),
        Kind.Digest => ComparisonCodec.ReadDigestRequest(ref from),
        Kind.Copies => new PeerRequest.Copies(ListingCodec.ReadKeys(ref from)),
        Kind.Rows => ListingCodec.ReadRowsRequest(ref from),
        Kind.Ballots => new PeerRequest.Ballots(ListingCodec.ReadKeys(ref from)),
        Kind.Page => PageCodec.ReadRequest(ref from),
        Kind.Cut => PageCodec.ReadCut(ref from),
        Kind.Count => PageCodec.ReadCountRequest(ref from),
        Kind.Release => new PeerRequest.Release(from.Number()),
        Kind.Entries => new PeerRequest.Entries(ListingCodec.ReadKeys(ref from)),
        Kind.Highest => new PeerRequest.Highest(),
        Kind.HandOver => HandoverCodec.ReadHandOver(ref from),
        Kind.Heads => HandoverCodec.ReadHeadsRequest(ref from),
        Kind.Copy => HandoverCodec.ReadCopy(ref from),
        Kind.Drain => new PeerRequest.Drain(),
        Kind.ChangeVoters => HandoverCodec.ReadChange(ref from),
        Kind.Next => new PeerRequest.Next(ListingCodec.ReadSelection(ref from)),
        Kind.CopyPoint => PeerRequest.AskCopyPoint.Instance,
        Kind.Reconfigure => new PeerRequest.Reconfigure(from.Node(), from.Guid()),
        Kind.News => new PeerRequest.News(from.Node(), ReadStatus(ref from)),
        Kind.ForwardedRead => new PeerRequest.Forward(EntryCodec.ReadKey(ref from), null, from.Number()),
        Kind.ForwardedChange => ReadForwardedChange(ref from),
        Kind.Step =>
            new PeerRequest.ForwardStep(EntryCodec.ReadKey(ref from), LockCodec.ReadStep(ref from), from.Number()),
        Kind.Wound => new PeerRequest.Wound(LockCodec.ReadAttempt(ref from)),
        Kind.Message => new PeerRequest.Message(from.Bytes(Limits.FrameBytes).ToArray()),
        Kind.Recall => new PeerRequest.Recall(RecallCodec.ReadQuery(ref from)),
        _ => throw new CodecException($"Peer request kind {(byte)kind} is unknown."),
    };

    public static void Write(ByteWriter to, PeerReply reply)
    {
        switch (reply)
        {
            case PeerReply.Protocol m:
                to.Byte((byte)Kind.Protocol);
                ReplyCodec.Write(to, m.Reply);
                break;
            case PeerReply.GrainAnswer m:
                to.Byte((byte)Kind.GrainRead);
                ReplyCodec.Write(to, m.Seen);
                EntryCodec.Write(to, m.Chosen?.Ballot ?? Ballot.None);
                if (m.Chosen is { } chosen) EntryCodec.WriteOptional(to, chosen.Entry);
                break;
            case PeerReply.Pong m:
                to.Byte((byte)Kind.Ping);
                Write(to, m.Status);
                break;
            case PeerReply.Changes m:
                to.Byte((byte)Kind.Changes);
                to.Number(m.Keys.Count);
                foreach (var changed in m.Keys) Write(to, changed);
                break;
            case PeerReply.Written m:
                to.Byte((byte)Kind.ForwardedChange);
                OutcomeCodec.Write(to, m.Result);
                break;
            case PeerReply.Shown m:
                to.Byte((byte)Kind.ForwardedRead);
                OutcomeCodec.Write(to, m.Result);
                break;
            case PeerReply.Stepped m:
                to.Byte((byte)Kind.Step);
                OutcomeCodec.Write(to, m.Result);
                EntryCodec.WriteOptional(to, m.Entry);
                break;
            case PeerReply.Message m:
                to.Byte((byte)Kind.Message);
                to.Bytes(m.Bytes);
                break;
            case PeerReply.Recalled m:
                to.Byte((byte)Kind.Recall);
                RecallCodec.Write(to, m.Answer);
                break;
            case PeerReply.CopyPoint m:
                to.Byte((byte)Kind.CopyPoint);
                to.Number(m.Epoch);
                to.Number(m.Revision);
                to.Flag(m.IsTidy);
                break;
            case PeerReply.Reconfigured m:
                to.Byte((byte)Kind.Reconfigure);
                to.Reason(m.Refusal ?? "");
                break;
            case PeerReply.VotersChanged m:
                to.Byte((byte)Kind.ChangeVoters);
                HandoverCodec.Write(to, m.Result);
                break;
            case PeerReply.Unreachable m:
                to.Byte((byte)Kind.Unreachable);
                to.Reason(m.Reason);
                break;
            default:
                WriteOfManyKeys(to, reply);
                break;
        }
    }

    private static void WriteOfManyKeys(ByteWriter to, PeerReply reply)
    {
        switch (reply)
        {
            case PeerReply.Scan m:
                to.Byte((byte)Kind.Scan);
                ListingCodec.Write(to, m.Keys);
                break;
            case PeerReply.Digest m:
                to.Byte((byte)Kind.Digest);
                ComparisonCodec.Write(to, m);
                break;
            case PeerReply.Copies m:
                to.Byte((byte)Kind.Copies);
                ComparisonCodec.Write(to, m);
                break;
            case PeerReply.Rows m:
                to.Byte((byte)Kind.Rows);
                ListingCodec.Write(to, m);
                break;
            case PeerReply.Ballots m:
                to.Byte((byte)Kind.Ballots);
                ListingCodec.Write(to, m);
                break;
            case PeerReply.Page m:
                to.Byte((byte)Kind.Page);
                PageCodec.Write(to, m);
                break;
            case PeerReply.Count m:
                to.Byte((byte)Kind.Count);
                PageCodec.Write(to, m);
                break;
            case PeerReply.Snapshot m:
                to.Byte((byte)Kind.Cut);
                to.Reason(m.Problem ?? "");
                break;
            case PeerReply.Entries m:
                to.Byte((byte)Kind.Entries);
                HandoverCodec.Write(to, m);
                break;
            case PeerReply.Highest m:
                to.Byte((byte)Kind.Highest);
                HandoverCodec.Write(to, m.Of);
                break;
            case PeerReply.HandedOver m:
                to.Byte((byte)Kind.HandOver);
                HandoverCodec.Write(to, m);
                break;
            case PeerReply.Heads m:
                to.Byte((byte)Kind.Heads);
                HandoverCodec.Write(to, m);
                break;
            case PeerReply.Copied m:
                to.Byte((byte)Kind.Copy);
                HandoverCodec.Write(to, m);
                break;
            case PeerReply.Next m:
                to.Byte((byte)Kind.Next);
                ListingCodec.Write(to, m);
                break;
            default:
                throw new InvalidOperationException($"{reply.GetType().Name} has no format.");
        }
    }

    public static PeerReply ReadReply(ref ByteReader from)
    {
        var kind = (Kind)from.Byte();
        return kind switch
        {
            Kind.Protocol => PeerReply.Protocol.Of(ReplyCodec.Read(ref from)),
            Kind.GrainRead => new PeerReply.GrainAnswer(ReplyCodec.Read(ref from), ReadChosen(ref from)),
            Kind.Ping => new PeerReply.Pong(ReadStatus(ref from)),
            Kind.Changes => ReadChanges(ref from),
            Kind.Scan => new PeerReply.Scan(ListingCodec.ReadKeys(ref from)),
            Kind.Rows => ListingCodec.ReadRows(ref from),
            Kind.Ballots => ListingCodec.ReadBallots(ref from),
            Kind.Page => PageCodec.ReadReply(ref from),
            Kind.Count => PageCodec.ReadCount(ref from),
            Kind.Cut => PageCodec.ReadSnapshot(ref from),
            Kind.Entries => HandoverCodec.ReadEntries(ref from),
            Kind.Highest => new PeerReply.Highest(HandoverCodec.ReadFloor(ref from)),
            Kind.HandOver => HandoverCodec.ReadHandedOver(ref from),
            Kind.Heads => HandoverCodec.ReadHeads(ref from),
            Kind.Copy => HandoverCodec.ReadCopied(ref from),
            Kind.ChangeVoters => new PeerReply.VotersChanged(HandoverCodec.ReadResult(ref from)),
            Kind.Next => ListingCodec.ReadNext(ref from),
            Kind.Digest => ComparisonCodec.ReadDigest(ref from),
            Kind.Copies => ComparisonCodec.ReadCopies(ref from),
            Kind.ForwardedChange => new PeerReply.Written(OutcomeCodec.ReadWrite(ref from)),
            Kind.ForwardedRead => new PeerReply.Shown(OutcomeCodec.ReadRead(ref from)),
            Kind.Step => new PeerReply.Stepped(OutcomeCodec.ReadWrite(ref from), EntryCodec.ReadOptional(ref from)),
            Kind.Message => new PeerReply.Message(from.Bytes(Limits.FrameBytes).ToArray()),
            Kind.Recall => new PeerReply.Recalled(RecallCodec.ReadAnswer(ref from)),
            Kind.CopyPoint => new PeerReply.CopyPoint(from.Number(), from.Number(), from.Flag()),
            Kind.Reconfigure => ReadReconfigured(ref from),
            Kind.Unreachable => new PeerReply.Unreachable(from.Reason()),
            _ => throw new CodecException($"Peer reply kind {(byte)kind} is unknown."),
        };
    }

    private static Request.Read ReadGet(ref ByteReader from) =>
        RequestCodec.Read(ref from) as Request.Read ?? throw new CodecException("A grain is only asked to read.");

    private static ChosenEntry? ReadChosen(ref ByteReader from) =>
        EntryCodec.ReadBallot(ref from) is { IsNone: false } ballot
            ? new(ballot, EntryCodec.ReadOptional(ref from))
            : null;

    private static PeerRequest.Forward ReadForwardedChange(ref ByteReader from)
    {
        var (key, deadline) = (EntryCodec.ReadKey(ref from), from.Number());
        return new(key, ChangeCodec.Read(ref from), deadline);
    }

    private static PeerReply.Reconfigured ReadReconfigured(ref ByteReader from)
    {
        var refusal = from.Reason();
        return new(refusal.Length == 0 ? null : refusal);
    }

    private static PeerRequest.Scan ReadScan(ref ByteReader from)
    {
        var (prefix, after) = (from.Text(Limits.KeyBytes), from.Text(Limits.KeyBytes));
        return new(prefix, after.Length == 0 ? null : after, Count(from.Number()));
    }

    private static void Write(ByteWriter to, PeerStatus status)
    {
        to.Flag(status.HasVote);
        to.Number(status.LastChange);
        to.Number(status.Keys);
        to.Number(status.DiskBytes);
        to.Number(status.UnixTime);
        to.Number(status.Epoch);
        to.Flag(status.IsFull);
        var reason = status.IsYielding ? 1 : status.IsFilling ? 2 : 0;
        to.Byte((byte)(status.ActiveSilos.IsEmpty ? reason : reason | WithSilos));
        if (!status.ActiveSilos.IsEmpty) to.UInt32(status.ActiveSilos.Bits);
    }

    private static PeerStatus ReadStatus(ref ByteReader from)
    {
        var status = new PeerStatus(
            from.Flag(), from.Number(), from.Number(), from.Number(), from.Number(), from.Number(), from.Flag());
        var last = from.Byte();
        if ((last & WithSilos) != 0) status = status with { ActiveSilos = new(from.UInt32()) };
        return (last & ~WithSilos) switch
        {
            0 => status,
            1 => status with { IsYielding = true },
            2 => status with { IsFilling = true },
            var other => throw new CodecException($"{other} is no reason to own no keys."),
        };
    }

    private static void Write(ByteWriter to, ChangedKey changed)
    {
        to.Number(changed.Change);
        EntryCodec.Write(to, changed.Key);
        EntryCodec.Write(to, changed.Accepted);
    }

    private static PeerReply.Changes ReadChanges(ref ByteReader from)
    {
        var count = Count(from.Number());
        var keys = new List<ChangedKey>(count);
        for (var i = 0; i < count; i++)
            keys.Add(new(from.Number(), EntryCodec.ReadKey(ref from), EntryCodec.ReadBallot(ref from)));
        return new(keys);
    }

    internal static int Count(long number) => number <= Limits.PageKeys
        ? (int)number
        : throw new CodecException($"A page of {number} keys is too long.");
}
