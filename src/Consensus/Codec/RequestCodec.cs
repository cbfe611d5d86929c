using OrleansKv.Consensus.Binary;

namespace OrleansKv.Consensus.Codec;

internal static class RequestCodec
{
    private enum Kind : byte
    {
        Prepare = 1,
        Accept = 2,
        Confirm = 3,
        Read = 4,
        AskEpoch = 5,
        InstallEpoch = 6,
        Erase = 7,
        RaiseFloor = 8,
        PrepareShare = 9,
        PrepareApplicationShare = 10,
        ReadWithPromise = 11,
        PrepareWholeShare = 12,
        AcceptWithHints = 13,
        Seal = 14,
    }

    public static void Write(ByteWriter to, Request request)
    {
        switch (request)
        {
            case Request.Prepare m:
                Head(to, Kind.Prepare, m, m.Ballot);
                break;
            case Request.Accept m:
                Head(to, m.HasHints ? Kind.AcceptWithHints : Kind.Accept, m, m.Ballot);
                EntryCodec.Write(to, m.Entry);
                if (!m.HasHints) break;
                EntryCodec.Write(to, m.Replaces);
                to.Flag(m.CanWait);
                break;
            case Request.Confirm m:
                Head(to, Kind.Confirm, m, m.Term);
                break;
            case Request.Read m:
                Head(to, m.WithPromise ? Kind.ReadWithPromise : Kind.Read, m, m.Known);
                break;
            case Request.Erase m:
                Head(to, Kind.Erase, m, m.Accepted);
                break;
            case Request.AskEpoch:
                to.Byte((byte)Kind.AskEpoch);
                break;
            case Request.InstallEpoch m:
                to.Byte((byte)Kind.InstallEpoch);
                to.Number(m.Epoch);
                break;
            case Request.RaiseFloor m:
                to.Byte((byte)Kind.RaiseFloor);
                to.Number(m.Revision);
                break;
            case Request.PrepareShare m:
                to.Byte((byte)KindOf(m.Scope));
                to.Number(m.Epoch);
                EntryCodec.Write(to, m.Ballot);
                to.UInt32(m.Voters.Bits);
                break;
            case Request.Seal m:
                to.Byte((byte)Kind.Seal);
                WriteSeal(to, m);
                break;
            default:
                throw new InvalidOperationException($"Request {request.GetType().Name} has no format.");
        }
    }

    public static Request Read(ref ByteReader from)
    {
        var kind = (Kind)from.Byte();
        if (kind == Kind.AskEpoch) return new Request.AskEpoch();
        if (kind == Kind.InstallEpoch) return new Request.InstallEpoch(from.Number());
        if (kind == Kind.RaiseFloor) return new Request.RaiseFloor(ReadFloor(ref from));
        if (kind == Kind.Seal) return ReadSeal(ref from);
        if (kind == Kind.PrepareShare) return ReadPrepareShare(ref from, ShareScope.NewKeys);
        if (kind == Kind.PrepareApplicationShare) return ReadPrepareShare(ref from, ShareScope.NewKeysOfApplications);
        if (kind == Kind.PrepareWholeShare) return ReadPrepareShare(ref from, ShareScope.AllKeys);
        var epoch = from.Number();
        var key = EntryCodec.ReadKey(ref from);
        var ballot = EntryCodec.ReadBallot(ref from);
        if (ballot.IsNone && kind is not (Kind.Read or Kind.ReadWithPromise or Kind.Erase))
            throw new CodecException("A request has no ballot.");
        return kind switch
        {
            Kind.Prepare => new Request.Prepare(key, epoch, ballot),
            Kind.Accept => ReadAccept(ref from, key, epoch, ballot),
            Kind.AcceptWithHints => ReadAccept(ref from, key, epoch, ballot) with
            {
                Replaces = EntryCodec.ReadBallot(ref from),
                CanWait = from.Flag(),
            },
            Kind.Confirm => new Request.Confirm(key, epoch, ballot),
            Kind.Read => new Request.Read(key, epoch, ballot),
            Kind.ReadWithPromise => new Request.Read(key, epoch, ballot) { WithPromise = true },
            Kind.Erase => new Request.Erase(key, epoch, ballot),
            _ => throw new CodecException($"Request kind {(byte)kind} is unknown."),
        };
    }

    /// <summary>Writes the fields of a seal, which the requests of a handover also carry.</summary>
    public static void WriteSeal(ByteWriter to, Request.Seal seal)
    {
        to.Number(seal.Epoch);
        EntryCodec.Write(to, seal.Ballot);
        to.Number(seal.Revision);
    }

    public static Request.Seal ReadSeal(ref ByteReader from) =>
        new(from.Number(), EntryCodec.ReadBallot(ref from), from.Number());

    private static Kind KindOf(ShareScope scope) => scope switch
    {
        ShareScope.NewKeys => Kind.PrepareShare,
        ShareScope.NewKeysOfApplications => Kind.PrepareApplicationShare,
        _ => Kind.PrepareWholeShare,
    };

    private static Request.PrepareShare ReadPrepareShare(ref ByteReader from, ShareScope scope)
    {
        var epoch = from.Number();
        var ballot = EntryCodec.ReadBallot(ref from);
        var voters = new NodeSet(from.UInt32());
        return !ballot.IsNone && voters.Contains(ballot.Node)
            ? new(epoch, ballot, voters) { Scope = scope }
            : throw new CodecException("A share prepare has no ballot, or is not from a voter.");
    }

    private static long ReadFloor(ref ByteReader from)
    {
        var revision = from.Number();
        return revision <= Limits.RevisionFloor
            ? revision
            : throw new CodecException($"A revision floor of {revision} is above {Limits.RevisionFloor}.");
    }

    private static Request.Accept ReadAccept(ref ByteReader from, Key key, long epoch, Ballot ballot)
    {
        var entry = EntryCodec.Read(ref from);
        if (entry.Epoch != epoch) throw new CodecException("An accept and its entry have different epochs.");
        return new(key, epoch, ballot, entry);
    }

    private static void Head(ByteWriter to, Kind kind, Request.OfKey request, Ballot ballot)
    {
        to.Byte((byte)kind);
        to.Number(request.Epoch);
        EntryCodec.Write(to, request.Key);
        EntryCodec.Write(to, ballot);
    }
}
