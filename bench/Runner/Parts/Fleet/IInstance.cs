namespace OrleansKv.Runner.Parts;

/// <summary>One instance of a service, with its own client and its own connections.</summary>
internal interface IInstance : IDisposable
{
    Task PutAsync(string key, string value);

    /// <returns>The number of keys, which are read with their values; null if the client gave up.</returns>
    Task<int?> TryListAsync(string prefix);

    /// <param name="after">The position of an earlier event; null: from now on.</param>
    IAsyncEnumerable<Seen> WatchAsync(string prefix, string? after, CancellationToken stop);

    /// <summary>Reads what exists and then watches it, without renewals.</summary>
    IAsyncEnumerable<Seen> DiscoverAsync(string prefix, CancellationToken stop);

    Task RegisterAsync(string key, TimeSpan life);

    Task RenewAsync(string key, TimeSpan life);

    /// <summary>Waits for a lock, and holds it while the work runs.</summary>
    Task WithLockAsync(string name, Func<Task> work);
}

/// <summary>An event of a watch.</summary>
/// <param name="Key">Null if the event says that the watch is established.</param>
internal readonly record struct Seen(string? Key, string? Position);
