namespace OrleansKv.Consensus;

/// <summary>The record of a client's retry in the retry log (rule R104).</summary>
/// <param name="Name">A hash of the retry's operation id and fingerprint.</param>
/// <param name="FirstSentAfter">Unix milliseconds after which its first attempt was sent (rule R60).</param>
/// <param name="NotedAtSecond">Unix seconds, rounded up.</param>
internal readonly record struct RetryNote(ulong Name, long FirstSentAfter, uint NotedAtSecond)
{
    /// <summary>How long a note is kept, in milliseconds: the longest time that a request may be delayed.</summary>
    public const long Window = 300_000;

    /// <summary>Creates the note of a retry, dated now.</summary>
    /// <param name="latest">An upper bound for the store's time (rule R46).</param>
    public static RetryNote Of(Change retry, long latest) =>
        new(NameOf(retry), retry.FirstSentAfter.Milliseconds, SecondOf(latest));

    /// <summary>
    /// The hash that identifies a change in the log. After a collision, a change is needlessly treated as a retry.
    /// </summary>
    public static ulong NameOf(Change change) =>
        (change.Id.High * 0x9e3779b97f4a7c15) ^ change.Id.Low ^ ((ulong)change.Fingerprint << 32);

    /// <summary>Whether a note is certainly older than <see cref="Window"/>.</summary>
    /// <param name="earliest">A lower bound for the store's time.</param>
    public static bool HasExpired(uint notedAtSecond, long earliest) => (notedAtSecond * 1000L) + Window <= earliest;

    /// <summary>The unexpired notes. Future timestamps come from wrong clocks, and are clamped to now.</summary>
    public static IEnumerable<RetryNote> Current(IEnumerable<RetryNote> notes, long earliest, long latest) =>
        notes.Where(note => !HasExpired(note.NotedAtSecond, earliest))
            .Select(note => note with { NotedAtSecond = Math.Min(note.NotedAtSecond, SecondOf(latest)) });

    public static uint SecondOf(long milliseconds) => (uint)Math.Clamp((milliseconds / 1000) + 1, 0, uint.MaxValue);
}
