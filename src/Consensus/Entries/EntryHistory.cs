using OrleansKv.Consensus.Binary;

namespace OrleansKv.Consensus;

/// <summary>
/// The recent revisions of a key, without gaps, which are stored in its entry (rule R130). <see cref="HistoryRules"/>
/// says how the history grows and shrinks.
/// </summary>
/// <param name="Current">
/// The last change. Its revision is that of the entry, unless a restore has raised the revision of a tombstone.
/// </param>
internal sealed record EntryHistory(RevisionStamp Current, PastRevisions Past)
{
    private static readonly HistoryRule NoRule = new(0, 0, 0);

    /// <summary>The change just before the oldest retained one; revision 0 if none is known.</summary>
    public RevisionStamp Dropped { get; init; }

    /// <summary>Why the revision in <see cref="Dropped"/> is not kept.</summary>
    public HistoryCut Cut { get; init; }

    /// <summary>The newest history policy that any change of the key has carried (rule R131).</summary>
    internal HistoryRule Rule { get; init; } = NoRule;

    /// <summary>When the oldest revision was replaced, in Unix milliseconds. Needs a non-empty past.</summary>
    internal long OldestReplacedAt
    {
        get
        {
            var next = Past.SecondTime() ?? Current.Time;
            if (next <= Current.Time) return next;
            // A wrong clock stamped the next revision. Every later change is also a bound: take the earliest (R152).
            return Past.Stamps().Skip(1).Append(Current).Min(later => later.Time);
        }
    }

    /// <summary>Decodes a history from a backup. Resets its policy version, which is cluster-specific.</summary>
    /// <exception cref="CodecException">The bytes are not a history.</exception>
    public static EntryHistory FromBackup(ReadOnlySpan<byte> saved)
    {
        var from = new ByteReader(saved);
        var history = Read(ref from);
        from.ExpectEnd();
        return history with { Rule = history.Rule with { Version = 0 } };
    }

    public ReadOnlyMemory<byte> ToBackup()
    {
        var to = new ByteWriter(Past.Bytes + 64);
        Write(to);
        return to.WrittenMemory;
    }

    /// <summary>
    /// Returns the history as restored: its last change gets a new revision, and keeps its time (rule R138).
    /// </summary>
    public EntryHistory RestoredAt(long revision) => this with { Current = Current with { Revision = revision } };

    internal EntryHistory WithoutOldest(HistoryCut why) =>
        this with { Past = Past.WithoutOldest(), Dropped = Past.Oldest, Cut = why };

    internal void Write(ByteWriter to)
    {
        WriteRule(to, Rule);
        to.Byte((byte)Cut);
        Dropped.Write(to);
        Current.Write(to);
        Past.Write(to);
    }

    internal static EntryHistory Read(ref ByteReader from)
    {
        var rule = ReadRule(ref from);
        var cut = (HistoryCut)from.Byte();
        if (cut > HistoryCut.FullDisk) throw new CodecException($"A history has unknown cut reason {(int)cut}.");
        var dropped = RevisionStamp.Read(ref from);
        var current = RevisionStamp.Read(ref from);
        var past = PastRevisions.Read(ref from, current.Revision);
        return new(current, past) { Dropped = dropped, Cut = cut, Rule = rule };
    }

    internal static void WriteRule(ByteWriter to, HistoryRule rule)
    {
        to.Number(rule.Version);
        to.Number(rule.Count);
        to.Number(rule.Age);
    }

    internal static HistoryRule ReadRule(ref ByteReader from)
    {
        var version = from.Number();
        var count = from.Number();
        var age = from.Number();
        return count <= Limits.HistoryRevisions && age <= Limits.TimeToLive.TotalMilliseconds
            ? new(version, (int)count, age)
            : throw new CodecException("The count or the age of a history is out of range.");
    }
}
