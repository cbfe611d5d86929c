using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;
using OrleansKv.Replication.Diagnostics;
using Kind = OrleansKv.Replication.Peers.MessageKind;

namespace OrleansKv.Replication.Peers;

internal static class PeerRequestCodec
{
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
                StatusCodec.Write(to, m.Status);
                break;
            case PeerRequest.Changes m:
                to.Byte((byte)Kind.Changes);
                to.Number(m.Since);
                to.Number(m.Limit);
                break;
            case PeerRequest.AskCopyPoint:
                to.Byte((byte)Kind.CopyPoint);
                break;
            case PeerRequest.Drain:
                to.Byte((byte)Kind.Drain);
                break;
            case PeerRequest.ChangeVoters m:
                to.Byte((byte)Kind.ChangeVoters);
                HandoverCodec.Write(to, m);
                break;
            case PeerRequest.Forward m:
                to.Byte((byte)(m.Request is null ? Kind.ForwardedRead : Kind.ForwardedChange));
                EntryCodec.Write(to, m.Key);
                to.Number(m.Deadline);
                if (m.Request is { } forwarded) ChangeCodec.Write(to, forwarded);
                break;
            case PeerRequest.ForwardStep m:
                to.Byte((byte)Kind.Step);
                EntryCodec.Write(to, m.Key);
                LockCodec.WriteStep(to, m.Step);
                to.Number(m.Deadline);
                break;
            case PeerRequest.Wound m:
                to.Byte((byte)Kind.Wound);
                LockCodec.Write(to, m.Execution);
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
            case PeerRequest.Accepts m:
                to.Byte((byte)Kind.Accepts);
                BulkCodec.Write(to, m);
                break;
            case PeerRequest.ForwardMany m:
                to.Byte((byte)Kind.ForwardedChanges);
                BulkCodec.Write(to, m);
                break;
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
            case PeerRequest.Census m:
                to.Byte((byte)Kind.Census);
                ListingCodec.Write(to, m.Keys);
                break;
            case PeerRequest.Block m:
                to.Byte((byte)(m.WithRecords ? Kind.BlockRecords : Kind.Block));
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
            case PeerRequest.JoinCut m:
                to.Byte((byte)Kind.JoinCut);
                to.Number(m.Caller);
                break;
            case PeerRequest.Align m:
                to.Byte((byte)Kind.Align);
                to.UInt32(m.Peers.Bits);
                to.Flag(m.Holds);
                break;
            case PeerRequest.AlignedCut m:
                to.Byte((byte)Kind.AlignedCut);
                PageCodec.Write(to, m);
                break;
            case PeerRequest.Renew m:
                to.Byte((byte)Kind.Renew);
                to.Number(m.Id);
                to.Flag(m.IsFinished);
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
                to.Byte((byte)(m.MayCoverAll ? Kind.AllHeads : Kind.Heads));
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
    public static PeerRequest Read(ref ByteReader from, long configuration)
    {
        var kind = (Kind)from.Byte();
        if (kind != Kind.Traced) return Read(ref from, kind, configuration);
        var trace = TraceParent.Read(ref from);
        return Read(ref from, (Kind)from.Byte(), configuration) with { Trace = trace };
    }

    /// <summary>
    /// Decodes a request and sets its configuration epoch. The most frequent kinds are constructed with it, which saves
    /// copying the record.
    /// </summary>
    private static PeerRequest Read(ref ByteReader from, Kind kind, long configuration)
    {
        if (kind == Kind.Protocol)
            return new PeerRequest.Protocol(RequestCodec.Read(ref from)) { ConfigurationEpoch = configuration };
        if (kind == Kind.GrainRead)
            return new PeerRequest.GrainRead(ReadGet(ref from)) { ConfigurationEpoch = configuration };
        var request = Read(ref from, kind);
        return request.IsOfConfiguration ? request with { ConfigurationEpoch = configuration } : request;
    }

    private static PeerRequest Read(ref ByteReader from, Kind kind) => kind switch
    {
        Kind.Ping => PeerRequest.Ping.Instance,
        Kind.Changes => new PeerRequest.Changes(from.Number(), ListingCodec.PageLength(from.Number())),
        Kind.Scan => ReadScan(ref from),
        Kind.Digest => ComparisonCodec.ReadDigestRequest(ref from),
        Kind.Copies => new PeerRequest.Copies(ListingCodec.ReadKeys(ref from)),
        Kind.Rows => ListingCodec.ReadRowsRequest(ref from),
        Kind.Ballots => new PeerRequest.Ballots(ListingCodec.ReadKeys(ref from)),
        Kind.Page => PageCodec.ReadRequest(ref from),
        Kind.Cut => PageCodec.ReadCut(ref from),
        Kind.Count => PageCodec.ReadCountRequest(ref from),
        Kind.Census => new PeerRequest.Census(ListingCodec.ReadSelection(ref from)),
        Kind.Block => PageCodec.ReadBlockRequest(ref from),
        Kind.BlockRecords => PageCodec.ReadBlockRequest(ref from) with { WithRecords = true },
        Kind.JoinCut => new PeerRequest.JoinCut(from.Number()),
        Kind.Align => new PeerRequest.Align(new(from.UInt32()), from.Flag()),
        Kind.AlignedCut => PageCodec.ReadAlignedCut(ref from),
        Kind.Renew => new PeerRequest.Renew(from.Number(), from.Flag()),
        Kind.Release => new PeerRequest.Release(from.Number()),
        Kind.Entries => new PeerRequest.Entries(ListingCodec.ReadKeys(ref from)),
        Kind.Highest => new PeerRequest.Highest(),
        Kind.HandOver => HandoverCodec.ReadHandOver(ref from),
        Kind.Heads => HandoverCodec.ReadHeadsRequest(ref from),
        Kind.AllHeads => HandoverCodec.ReadHeadsRequest(ref from) with { MayCoverAll = true },
        Kind.Copy => HandoverCodec.ReadCopy(ref from),
        Kind.Drain => new PeerRequest.Drain(),
        Kind.ChangeVoters => HandoverCodec.ReadChange(ref from),
        Kind.Next => new PeerRequest.Next(ListingCodec.ReadSelection(ref from)),
        Kind.CopyPoint => PeerRequest.AskCopyPoint.Instance,
        Kind.News => new PeerRequest.News(from.Node(), StatusCodec.Read(ref from)),
        Kind.ForwardedRead => new PeerRequest.Forward(EntryCodec.ReadKey(ref from), null, from.Number()),
        Kind.ForwardedChange => ReadForwardedChange(ref from),
        Kind.ForwardedChanges => BulkCodec.ReadForwarded(ref from),
        Kind.Accepts => BulkCodec.ReadAccepts(ref from),
        Kind.Step =>
            new PeerRequest.ForwardStep(EntryCodec.ReadKey(ref from), LockCodec.ReadStep(ref from), from.Number()),
        Kind.Wound => new PeerRequest.Wound(LockCodec.ReadExecution(ref from)),
        Kind.Message => new PeerRequest.Message(from.Bytes(Limits.FrameBytes).ToArray()),
        Kind.Recall => new PeerRequest.Recall(RecallCodec.ReadQuery(ref from)),
        _ => throw new CodecException($"Peer request kind {(byte)kind} is unknown."),
    };

    private static Request.Read ReadGet(ref ByteReader from) =>
        RequestCodec.Read(ref from) as Request.Read ?? throw new CodecException("A grain is only asked to read.");

    private static PeerRequest.Forward ReadForwardedChange(ref ByteReader from)
    {
        var key = EntryCodec.ReadKey(ref from);
        var deadline = from.Number();
        return new(key, ChangeCodec.Read(ref from), deadline);
    }

    private static PeerRequest.Scan ReadScan(ref ByteReader from)
    {
        var prefix = from.Text(Limits.KeyBytes);
        var after = from.Text(Limits.KeyBytes);
        return new(prefix, after.Length == 0 ? null : after, ListingCodec.PageLength(from.Number()));
    }
}
