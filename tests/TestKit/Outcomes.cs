namespace OrleansKv;

/// <summary>Checks of what a node's store returns.</summary>
internal static class Outcomes
{
    /// <summary>Throws what a client would throw, unless the change was committed.</summary>
    public static WriteResult.Committed OrThrow(this Outcome outcome, string key) => outcome.ToResult().OrThrow(key);
}
