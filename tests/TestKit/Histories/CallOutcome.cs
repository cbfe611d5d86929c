namespace OrleansKv.TestKit.Histories;

/// <summary>What a client was told about a fenced write or a push.</summary>
public enum CallOutcome
{
    Committed,

    /// <summary>The change has not taken effect, and never will.</summary>
    NotApplied,

    /// <summary>The change may take effect once, at any time after it was sent.</summary>
    Unknown,
}
