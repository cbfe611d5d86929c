namespace OrleansKv;

/// <summary>
/// How far back a key remembers the ids of its changes. A retry of an older change cannot be recognized.
/// </summary>
/// <param name="Revision">Changes above this revision are known.</param>
/// <param name="Time">An upper bound on the recorded times of the forgotten changes.</param>
internal readonly record struct IdHorizon(long Revision, UnixTime Time)
{
    /// <summary>
    /// Whether the key still remembers the id of every change that was recorded at or after this time.
    /// </summary>
    public bool Covers(UnixTime mark) => Time.Milliseconds < mark.Milliseconds;
}
