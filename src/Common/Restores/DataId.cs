namespace OrleansKv;

/// <summary>
/// An id by which clients know some of the data: that of a cluster in which they first saw it (rule R177).
/// </summary>
internal sealed record DataId(Guid Id)
{
    /// <summary>The only application that the id stands for; null for the whole store.</summary>
    public string? Application { get; init; }

    /// <summary>The applications that a restore left out, so that the id does not stand for them.</summary>
    public IReadOnlyList<string>? Except { get; init; }

    /// <param name="application">Null for the ordinary keys.</param>
    public bool Covers(string? application) => Application is null
        ? application is null || Except?.Contains(application) != true
        : Application == application;

    /// <summary>Returns the ids that stand for an application, each limited to that application.</summary>
    public static IEnumerable<DataId> Of(string application, IEnumerable<DataId> ids) =>
        ids.Where(id => id.Covers(application)).Select(id => new DataId(id.Id) { Application = application });
}
