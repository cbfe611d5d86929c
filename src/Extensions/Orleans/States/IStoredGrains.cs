namespace Orleans.Storage;

/// <summary>
/// Lists the grains of a type that have state in an OrleansKv grain storage, without activating them. It is registered
/// in the silo as a keyed service under each provider's name, and as a plain service for the default provider.
/// </summary>
/// <remarks>
/// Grains are listed in key order. A listing is not a snapshot: a grain whose state exists throughout appears exactly
/// once, and one whose state is created or cleared meanwhile may or may not appear. Providers with the same store,
/// service id and key space list the same grains. Store failures throw <see cref="OrleansException"/>.
/// </remarks>
public interface IStoredGrains
{
    /// <summary>Lists one page of the grains that have any stored state.</summary>
    /// <param name="type">The grain type, such as "account" for the class AccountGrain.</param>
    /// <param name="cursor">The cursor of the previous page; null for the first page.</param>
    /// <param name="limit">The maximum page size, 1 to 1,000.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="ArgumentException">
    /// The limit is out of range, or the cursor is from another listing.
    /// </exception>
    Task<StoredGrainPage<GrainId>> ListPageAsync(
        GrainType type, string? cursor = null, int limit = 1000, CancellationToken cancellationToken = default);

    /// <summary>
    /// Lists one page of the grains that have the named state, together with that state. A page has fewer items if the
    /// states are large.
    /// </summary>
    /// <param name="type">The grain type, such as "account" for the class AccountGrain.</param>
    /// <param name="stateName">The state name in [PersistentState]; "state" for a Grain&lt;T&gt;.</param>
    /// <param name="cursor">The cursor of the previous page; null for the first page.</param>
    /// <param name="limit">The maximum page size, 1 to 1,000.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="ArgumentException">
    /// The limit is out of range, or the cursor is from another listing.
    /// </exception>
    Task<StoredGrainPage<StoredGrain<T>>> ListStatesPageAsync<T>(
        GrainType type, string stateName, string? cursor = null, int limit = 1000,
        CancellationToken cancellationToken = default);

    /// <summary>All grains that have any state. Pages are fetched during the enumeration.</summary>
    IAsyncEnumerable<GrainId> ListAsync(GrainType type, CancellationToken cancellationToken = default);

    /// <summary>
    /// Lists all grains that have the named state, together with that state. Pages are fetched during the enumeration.
    /// </summary>
    IAsyncEnumerable<StoredGrain<T>> ListStatesAsync<T>(
        GrainType type, string stateName, CancellationToken cancellationToken = default);
}

/// <summary>A grain with its state as it is stored.</summary>
/// <param name="Id">The grain's id, which IGrainFactory.GetGrain accepts.</param>
/// <param name="State">The stored state. An active grain may have a newer one in memory.</param>
/// <param name="ETag">The version of the state, which changes with every write.</param>
public sealed record StoredGrain<T>(GrainId Id, T State, string ETag);

/// <summary>One page of a list of grains.</summary>
/// <param name="Items">The grains, in key order.</param>
/// <param name="Cursor">Continues the list, in any silo and at any time; null after the last page.</param>
/// <param name="Unlisted">
/// The stored keys of grains that were left out, because their own keys have more than 256 bytes and are stored as a
/// hash. They are logged too.
/// </param>
public sealed record StoredGrainPage<T>(IReadOnlyList<T> Items, string? Cursor, IReadOnlyList<string> Unlisted);
