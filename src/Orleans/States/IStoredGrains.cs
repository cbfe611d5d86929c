namespace Orleans.Storage;

/// <summary>
/// Lists the grains of a type that have a state in an OrleansKv grain storage, without activating them. A silo has it
/// as a keyed service under the name of each provider, and as a plain service for the default one.
/// </summary>
/// <remarks>
/// Grains come in the order of their keys. A list is no snapshot: it has every grain that had a state all the while,
/// once, and may have those whose state was written or cleared meanwhile. Providers that share a store and a service id
/// share their grains. A failure of the store is an <see cref="OrleansException"/>.
/// </remarks>
public interface IStoredGrains
{
    /// <summary>One page of the grains that have any state.</summary>
    /// <param name="type">As in the ids of the grains, such as "account" for the class AccountGrain.</param>
    /// <param name="cursor">The cursor of the previous page; null for the first page.</param>
    /// <param name="limit">The most grains in the page, 1 to 1,000.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="ArgumentException">The limit is out of range, or the cursor is of another list.</exception>
    Task<StoredGrainPage<GrainId>> ListPageAsync(
        GrainType type, string? cursor = null, int limit = 1000, CancellationToken cancellationToken = default);

    /// <summary>One page of the grains that have a state of this name, with it. Large states shorten a page.</summary>
    /// <param name="type">As in the ids of the grains, such as "account" for the class AccountGrain.</param>
    /// <param name="stateName">As in [PersistentState]; "state" for a Grain&lt;T&gt;.</param>
    /// <param name="cursor">The cursor of the previous page; null for the first page.</param>
    /// <param name="limit">The most grains in the page, 1 to 1,000.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="ArgumentException">The limit is out of range, or the cursor is of another list.</exception>
    Task<StoredGrainPage<StoredGrain<T>>> ListStatesPageAsync<T>(
        GrainType type, string stateName, string? cursor = null, int limit = 1000,
        CancellationToken cancellationToken = default);

    /// <summary>All grains that have any state. Pages are fetched during the enumeration.</summary>
    IAsyncEnumerable<GrainId> ListAsync(GrainType type, CancellationToken cancellationToken = default);

    /// <summary>All grains that have a state of this name, with it. Pages are fetched during the enumeration.</summary>
    IAsyncEnumerable<StoredGrain<T>> ListStatesAsync<T>(
        GrainType type, string stateName, CancellationToken cancellationToken = default);
}

/// <summary>A grain with its state as it is stored.</summary>
/// <param name="Id">For IGrainFactory.GetGrain.</param>
/// <param name="State">An active grain may have changed it in memory since.</param>
/// <param name="ETag">Changes with every write.</param>
public sealed record StoredGrain<T>(GrainId Id, T State, string ETag);

/// <summary>One page of a list of grains.</summary>
/// <param name="Items">In the order of their keys.</param>
/// <param name="Cursor">Continues the list, in any silo and at any time; null after the last page.</param>
/// <param name="Unlisted">
/// The stored keys of grains that were left out, because their own keys have more than 256 bytes and are stored as a
/// hash. They are logged too.
/// </param>
public sealed record StoredGrainPage<T>(IReadOnlyList<T> Items, string? Cursor, IReadOnlyList<string> Unlisted);
