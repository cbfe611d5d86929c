using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;
using OrleansKv.Storage;
using Kind = OrleansKv.Replication.Peers.MessageKind;

namespace OrleansKv.Replication.Peers;

internal static class PeerReplyCodec
{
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
                StatusCodec.Write(to, m.Status);
                break;
            case PeerReply.Changes m:
                to.Byte((byte)Kind.Changes);
                to.Number(m.Keys.Count);
                foreach (var changed in m.Keys) Write(to, changed);
                to.Number(m.Epoch);
                break;
            case PeerReply.Written m:
                to.Byte((byte)Kind.ForwardedChange);
                OutcomeCodec.Write(to, m.Result);
                break;
            case PeerReply.ReadDone m:
                to.Byte((byte)Kind.ForwardedRead);
                ReadResultCodec.Write(to, m.Result);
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
                to.Flag(m.HasErasedCleared);
                EntryCodec.Write(to, m.Reconciled);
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
            case PeerReply.Accepts m:
                to.Byte((byte)Kind.Accepts);
                BulkCodec.Write(to, m);
                break;
            case PeerReply.WrittenMany m:
                to.Byte((byte)Kind.ForwardedChanges);
                BulkCodec.Write(to, m);
                break;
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
            case PeerReply.Census m:
                to.Byte((byte)Kind.Census);
                to.Number(m.Epoch);
                to.Flag(m.Of is not null);
                m.Of?.Write(to);
                break;
            case PeerReply.Block m:
                to.Byte((byte)(m.Records is null ? Kind.Block : Kind.BlockRecords));
                PageCodec.Write(to, m);
                break;
            case PeerReply.Snapshot m:
                to.Byte((byte)Kind.Cut);
                to.Reason(m.Problem ?? "");
                break;
            case PeerReply.Aligned m:
                to.Byte((byte)Kind.Align);
                to.Number(m.Epoch);
                to.Number(m.LastChange);
                break;
            case PeerReply.Joined m:
                to.Byte((byte)Kind.JoinCut);
                to.Number(m.Id);
                to.UInt32(m.Holders.Bits);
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

    public static PeerReply Read(ref ByteReader from)
    {
        var kind = (Kind)from.Byte();
        return kind switch
        {
            Kind.Protocol => PeerReply.Protocol.Of(ReplyCodec.Read(ref from)),
            Kind.GrainRead => new PeerReply.GrainAnswer(ReplyCodec.Read(ref from), ReadChosen(ref from)),
            Kind.Ping => new PeerReply.Pong(StatusCodec.Read(ref from)),
            Kind.Changes => ReadChanges(ref from),
            Kind.Scan => new PeerReply.Scan(ListingCodec.ReadKeys(ref from)),
            Kind.Rows => ListingCodec.ReadRows(ref from),
            Kind.Ballots => ListingCodec.ReadBallots(ref from),
            Kind.Page => PageCodec.ReadReply(ref from),
            Kind.Count => PageCodec.ReadCount(ref from),
            Kind.Census => new PeerReply.Census(from.Number(), from.Flag() ? KeyCensus.Read(ref from) : null),
            Kind.Block => PageCodec.ReadBlock(ref from),
            Kind.BlockRecords => PageCodec.ReadBlock(ref from) with { Records = PageCodec.ReadRecords(ref from) },
            Kind.Align => new PeerReply.Aligned(from.Number(), from.Number()),
            Kind.JoinCut => new PeerReply.Joined(from.Number(), new(from.UInt32())),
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
            Kind.ForwardedChanges => BulkCodec.ReadOutcomes(ref from),
            Kind.Accepts => BulkCodec.ReadReplies(ref from),
            Kind.ForwardedRead => new PeerReply.ReadDone(ReadResultCodec.Read(ref from)),
            Kind.Step => new PeerReply.Stepped(OutcomeCodec.ReadWrite(ref from), EntryCodec.ReadOptional(ref from)),
            Kind.Message => new PeerReply.Message(from.Bytes(Limits.FrameBytes).ToArray()),
            Kind.Recall => new PeerReply.Recalled(RecallCodec.ReadAnswer(ref from)),
            Kind.CopyPoint => new PeerReply.CopyPoint(from.Number(), from.Number(), from.Flag())
            {
                Reconciled = EntryCodec.ReadBallot(ref from),
            },
            Kind.Unreachable => new PeerReply.Unreachable(from.Reason()),
            _ => throw new CodecException($"Peer reply kind {(byte)kind} is unknown."),
        };
    }

    private static ChosenEntry? ReadChosen(ref ByteReader from) =>
        EntryCodec.ReadBallot(ref from) is { IsNone: false } ballot
            ? new(ballot, EntryCodec.ReadOptional(ref from))
            : null;

    private static void Write(ByteWriter to, ChangedKey changed)
    {
        to.Number(changed.Change);
        EntryCodec.Write(to, changed.Key);
        EntryCodec.Write(to, changed.Accepted);
    }

    private static PeerReply.Changes ReadChanges(ref ByteReader from)
    {
        var count = ListingCodec.PageLength(from.Number());
        var keys = new List<ChangedKey>(count);
        for (var i = 0; i < count; i++)
            keys.Add(new(from.Number(), EntryCodec.ReadKey(ref from), EntryCodec.ReadBallot(ref from)));
        return new(keys) { Epoch = from.Number() };
    }
}
