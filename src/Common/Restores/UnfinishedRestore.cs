namespace OrleansKv;

/// <summary>A restore of the whole store, or of one application, that has begun and not ended (rule R176).</summary>
/// <param name="Id">A random id, so that a late request cannot begin the restore again, or end another one.</param>
/// <param name="Source">Identifies the backup, so that only the same file resumes the restore.</param>
/// <param name="Floor">The number above which sequences continue (rule R175).</param>
/// <param name="Blocked">
/// The applications whose keys clients cannot write meanwhile. An empty name stands for the ordinary keys.
/// </param>
/// <param name="LeftOut">The applications in the backup that are not restored, because the cluster had them.</param>
/// <param name="DataIds">The ids that the cluster accepts once the restore has finished.</param>
internal sealed record UnfinishedRestore(
    Guid Id, string Source, long Floor, IReadOnlyList<string> Blocked, IReadOnlyList<string> LeftOut,
    IReadOnlyList<DataId> DataIds)
{
    /// <summary>The only application that is restored; null for the whole store.</summary>
    public string? Application { get; init; }

    /// <summary>A sentence that says what is unfinished, and what an admin can do about it.</summary>
    public string Describe() => Application is { } name
        ? $"A restore of the application {name} is unfinished{(Blocked.Count > 0 ? ", and blocks its writes" : "")}. "
            + $"If it has stopped, run the same 'kv restore' again, or 'kv restore --abandon --application {name}'."
        : "A restore is unfinished, and blocks writes. If it has stopped, run the same 'kv restore' again, or "
            + "'kv restore --abandon'.";
}
