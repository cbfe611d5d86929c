using System.Text;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Storage;

/// <summary>
/// Names and loads the rows of the "meta" column family, which holds the store's state other than its keys.
/// </summary>
internal static class MetaRow
{
    public const string Identity = "identity";
    public const string State = "state";
    public const string Configuration = "configuration";
    public const string Shares = "shares";
    public const string Seal = "seal";
    public const string Reconciled = "reconciled";
    public const string Loss = "loss";
    public const string Objection = "objection";
    public const string Origin = "origin";

    /// <summary>The name of the row that stores the feature level, if that is above the first level.</summary>
    public const string Level = "level";

    /// <summary>
    /// The format version of the "level" row. Releases without feature levels reject this version with a clear message,
    /// before they write anything.
    /// </summary>
    public const byte LevelVersion = 2;

    /// <summary>
    /// The format version of the <see cref="Last"/> row when it includes key totals. Older releases read that row
    /// before they check the disk's feature level, and would otherwise mistake the extra bytes for damage.
    /// </summary>
    private const byte TotalsVersion = DiskLevels.Totals;

    /// <summary>The format version of the <see cref="Last"/> row when it includes a <see cref="KeyCensus"/>.</summary>
    private const byte CensusVersion = DiskLevels.Censuses;

    /// <summary>
    /// The name of the row that every commit writes, with the commit count, the last change number and the row counts.
    /// </summary>
    public const string Last = "last";

    private const string ProgressPrefix = "peer ";
    private const string StartPrefix = "start ";
    private const int LongestLoss = 1024;

    public static string Progress(NodeId peer) => ProgressPrefix + peer;

    public static string Start(NodeId peer) => StartPrefix + peer;

    /// <summary>The format version in which the <see cref="Last"/> row is written for this state.</summary>
    public static byte VersionOf(CommittedState state) =>
        state is { Level: >= DiskLevels.Censuses, Census: not null } ? CensusVersion
        : state.Totals is not null ? TotalsVersion
        : RecordEnvelope.Version;

    public static void WriteLast(ByteWriter to, CommittedState state)
    {
        to.Number(state.Commits);
        to.Number(state.LastChange);
        to.Number(state.Count);
        to.Number(state.ErasedUpTo);
        if (VersionOf(state) == CensusVersion && state.Census is var (sums, isWhole))
        {
            sums.Write(to);
            to.Flag(isWhole);
        }
        state.Totals?.Write(to);
    }

    /// <summary>The number of the last commit that the database would have after a crash, without any log.</summary>
    /// <exception cref="CodecException">The row is damaged.</exception>
    public static long FlushedCommit(RocksDatabase database)
    {
        if (database.Meta.FindDurable(Encoding.UTF8.GetBytes(Last)) is not { } row) return 0;
        var from = RecordEnvelope.Open(row, VersionOf(Last, row));
        return ReadLast(ref from, row[0]).Commits;
    }

    /// <param name="logged">Rows that replace those of the database; null for a deleted one.</param>
    /// <exception cref="CodecException">A row is damaged or missing.</exception>
    public static StoredMeta Load(
        RocksDatabase database, nint snapshot = 0, IReadOnlyDictionary<string, byte[]?>? logged = null)
    {
        var all = new SortedDictionary<string, byte[]?>(StringComparer.Ordinal);
        using (var rows = database.Meta.Rows(KeySpan.All, snapshot))
        {
            for (rows.SeekToFirst(); rows.IsValid; rows.Next())
                all[Encoding.UTF8.GetString(rows.Key)] = rows.Value.ToArray();
            database.Check(rows);
        }
        foreach (var (name, row) in logged ?? Enumerable.Empty<KeyValuePair<string, byte[]?>>()) all[name] = row;

        StoreIdentity? identity = null;
        CommittedState? last = null;
        var state = CommittedState.Nothing;
        foreach (var (name, row) in all)
        {
            if (row is null) continue;
            var from = RecordEnvelope.Open(row, VersionOf(name, row));
            if (name == Identity) identity = MetaCodec.ReadIdentity(ref from);
            else if (name == Last) last = ReadLast(ref from, row[0]);
            else state = Read(state, name, ref from);
            from.ExpectEnd();
        }
        if (identity is null) throw new CodecException("the identity is missing");
        if (last is null) throw new CodecException("the number of the last commit is missing");
        return new(identity, state with
        {
            Commits = last.Commits,
            LastChange = last.LastChange,
            Count = last.Count,
            ErasedUpTo = last.ErasedUpTo,
            Totals = last.Totals,
            Census = last.Census,
        });
    }

    /// <summary>Returns the format version that a meta row's first byte must hold.</summary>
    private static byte VersionOf(string name, ReadOnlySpan<byte> row) => name == Level ? LevelVersion
        : name == Last && row is [TotalsVersion or CensusVersion, ..] ? row[0]
        : RecordEnvelope.Version;

    private static CommittedState ReadLast(ref ByteReader from, byte version) => CommittedState.Nothing with
    {
        Commits = from.Number(),
        LastChange = from.Number(),
        Count = from.Number(),
        ErasedUpTo = from.Number(),
        Census = version == CensusVersion ? new(KeyCensus.Read(ref from), from.Flag()) : null,
        Totals = from.Remaining > 0 ? KeyTotals.Read(ref from) : null,
    };

    /// <exception cref="StoreException">
    /// A newer release has raised the feature level beyond what this one supports.
    /// </exception>
    private static int ReadLevel(ref ByteReader from)
    {
        var level = from.Number();
        return level <= FeatureLevel.Latest
            ? (int)level
            : throw StoreErrors.UnknownVersion("The store", level, FeatureLevel.Latest);
    }

    /// <summary>Decodes one meta row, and returns the state with its content applied.</summary>
    public static CommittedState Read(CommittedState state, string name, ref ByteReader from)
    {
        if (name == State)
        {
            var (epoch, floor) = MetaCodec.ReadState(ref from);
            return state with { State = state.State with { Epoch = epoch, Floor = floor } };
        }
        if (name == Seal) return state with { State = state.State with { Seal = EntryCodec.ReadBallot(ref from) } };
        if (name == Reconciled)
            return state with { State = state.State with { Reconciled = EntryCodec.ReadBallot(ref from) } };
        if (name == Shares) return state with { State = state.State with { Shares = MetaCodec.ReadShares(ref from) } };
        if (name == Configuration) return state with { Configuration = ConfigurationCodec.Read(ref from) };
        if (name == Level) return state with { Level = ReadLevel(ref from) };
        if (name == Origin)
            return state with { Origin = new(from.Guid(), from.Number(), from.Remaining > 0 ? from.Number() : 0) };
        if (name == Loss) return state with { Loss = from.Text(LongestLoss) };
        if (name == Objection) return state with { Objection = from.Text(LongestLoss) };
        if (name.StartsWith(ProgressPrefix, StringComparison.Ordinal))
        {
            var progress = MetaCodec.ReadProgress(ref from);
            return state with { Progress = state.Progress.SetItem(progress.Peer, progress) };
        }
        if (!name.StartsWith(StartPrefix, StringComparison.Ordinal)) throw new CodecException($"'{name}' is unknown");
        var peer = StartCodec.ReadPeer(ref from);
        return state with { Peers = state.Peers.SetItem(peer.Node, peer) };
    }
}

/// <summary>A store's metadata: its identity and its state as of the last commit.</summary>
internal sealed record StoredMeta(StoreIdentity Identity, CommittedState State)
{
    /// <summary>
    /// A sign of lost commits that was found while the write-ahead log was read; null if there was none.
    /// </summary>
    public LogFault? LogFault { get; init; }
}

/// <summary>Encodes and decodes the content of meta rows, without their version byte and checksum.</summary>
internal static class MetaCodec
{
    public static void Write(ByteWriter to, StoreIdentity identity)
    {
        to.Guid(identity.DiskId);
        to.Node(identity.Node);
        StartCodec.Write(to, identity.Starts);
    }

    public static StoreIdentity ReadIdentity(ref ByteReader from) =>
        new(from.Guid(), from.Node(), StartCodec.Read(ref from));

    public static void Write(ByteWriter to, StoreOrigin origin)
    {
        to.Guid(origin.Digest);
        to.Number(origin.Rows);
        if (origin.Floor > 0) to.Number(origin.Floor);
    }

    public static void Write(ByteWriter to, ReplicaState state)
    {
        to.Number(state.Epoch);
        EntryCodec.Write(to, state.Floor.Ballot);
        to.Number(state.Floor.Revision);
    }

    public static ReplicaState ReadState(ref ByteReader from) =>
        new(from.Number(), new(EntryCodec.ReadBallot(ref from), from.Number()));

    public static void Write(ByteWriter to, SharePromises shares)
    {
        to.UInt32(shares.Voters.Bits);
        to.Number(shares.Terms.Length);
        foreach (var term in shares.Terms) EntryCodec.Write(to, term);
        if (!shares.Whole.IsEmpty) to.UInt32(shares.Whole.Bits);
    }

    public static SharePromises ReadShares(ref ByteReader from)
    {
        var voters = new NodeSet(from.UInt32());
        var terms = new Ballot[Math.Min(from.Number(), NodeId.Last)];
        for (var i = 0; i < terms.Length; i++) terms[i] = EntryCodec.ReadBallot(ref from);
        return new(voters, [.. terms], new(from.Remaining > 0 ? from.UInt32() : 0));
    }

    public static void Write(ByteWriter to, PeerProgress progress)
    {
        to.Node(progress.Peer);
        to.Guid(progress.PeerDisk);
        to.Number(progress.Change);
    }

    public static PeerProgress ReadProgress(ref ByteReader from) => new(from.Node(), from.Guid(), from.Number());
}
