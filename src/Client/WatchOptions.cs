namespace OrleansKv.Client;

/// <summary>Options of a watch.</summary>
public sealed record WatchOptions
{
    /// <summary>Whether puts include their values. Default true.</summary>
    public bool Values { get; init; } = true;

    /// <summary>
    /// Whether to begin with everything that exists, as puts, followed by <see cref="StoreEvent.Synced"/>. Ignored if
    /// the watch resumes after a token.
    /// </summary>
    public bool Snapshot { get; init; }

    /// <summary>The token of the last event that an earlier watch of the same prefix received.</summary>
    public string? ResumeAfter { get; init; }

    /// <summary>
    /// Whether to emit <see cref="StoreEvent.Disconnected"/> and <see cref="StoreEvent.Reconnected"/>. Default false.
    /// </summary>
    public bool ReportConnection { get; init; }
}
