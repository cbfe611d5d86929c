namespace OrleansKv;

/// <summary>How far back the changes of a key are known by their ids.</summary>
/// <param name="Revision">Changes above this revision are known.</param>
/// <param name="Time">None of the others was recorded with a later time.</param>
internal readonly record struct IdHorizon(long Revision, UnixTime Time)
{
    /// <summary>Whether every change that was recorded with this time or a later one is known.</summary>
    public bool Covers(UnixTime mark) => Time.Milliseconds < mark.Milliseconds;
}
