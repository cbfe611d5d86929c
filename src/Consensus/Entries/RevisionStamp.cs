using OrleansKv.Consensus.Binary;

namespace OrleansKv.Consensus;

/// <summary>The revision that a change gave its key, and when.</summary>
/// <param name="Time">Unix milliseconds; 0: not recorded.</param>
internal readonly record struct RevisionStamp(long Revision, long Time)
{
    /// <summary>The end of the year 9999.</summary>
    internal const long LastTime = 253_402_300_799_999;

    /// <summary>
    /// The revision and time of an applied change. An unknown time, which the change records as MaxValue, becomes 0.
    /// </summary>
    internal static RevisionStamp Of(AppliedChange change) =>
        new(change.Revision, change.SentBy > LastTime ? 0 : change.SentBy);

    internal static RevisionStamp Read(ref ByteReader from) =>
        new RevisionStamp(from.Number(), from.Number()) is var stamp && stamp.Time <= LastTime
            ? stamp
            : throw new CodecException("The time of a revision is out of range.");

    internal void Write(ByteWriter to)
    {
        to.Number(Revision);
        to.Number(Time);
    }
}
