using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection.Extensions;
using OrleansKv;
using OrleansKv.Client;
using OrleansKv.Client.Caching;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Keeps the responses of output caching in the store.</summary>
public static class OrleansKvOutputCache
{
    /// <summary>
    /// Replaces the <see cref="IOutputCacheStore"/> by one on the registered <see cref="IKeyValueClient"/>; call
    /// AddOutputCache too. Like the distributed cache, it fails fast while the store is unavailable. A response of more
    /// than 1 MiB is not cached.
    /// </summary>
    /// <param name="configure">
    /// Sets the options. KeyPrefix defaults to "output/"; the slack for sliding expiration has no effect.
    /// </param>
    public static IServiceCollection AddOrleansKvOutputCache(
        this IServiceCollection services, Action<OrleansKvCacheOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        var options = new OrleansKvCacheOptions { KeyPrefix = "output/" };
        configure?.Invoke(options);
        return services.Replace(ServiceDescriptor.Singleton<IOutputCacheStore>(s =>
        {
            var client = s.GetRequiredKeyedService<IKeyValueClient>(options.ClientName);
            var cache = OrleansKvCache.Create(s, client, Options.Options.Create(options));
            return new Store(client, cache, options.KeyPrefix);
        }));
    }

    /// <summary>
    /// Stores a response under "responses/HASH", and each of its tags as an empty key "tags/HASH OF TAG/HASH". Tag keys
    /// are written first, expire later and are never deleted, so an eviction finds every stored response.
    /// </summary>
    private sealed class Store(IKeyValueClient client, OrleansKvCache cache, string prefix) : IOutputCacheStore
    {
        private const string Responses = "responses/";

        /// <summary>The most deletes in one batch.</summary>
        private const int Chunk = 250;

        /// <summary>How much longer a tag lives than its response: more than the longest deadline of a write.</summary>
        private static readonly TimeSpan TagsOutlive = TimeSpan.FromMinutes(2);

        public async ValueTask<byte[]?> GetAsync(string key, CancellationToken cancellationToken) =>
            await cache.GetAsync(Responses + Hash(key), cancellationToken).ConfigureAwait(false);

        public async ValueTask SetAsync(
            string key, byte[] value, string[]? tags, TimeSpan validFor, CancellationToken cancellationToken)
        {
            ArgumentNullException.ThrowIfNull(value);
            var hash = Hash(key);
            if (value.Length > Limits.ValueBytes || validFor <= TimeSpan.Zero)
            {
                await cache.RemoveAsync(Responses + hash, cancellationToken).ConfigureAwait(false);
                return;
            }
            var isEndless = validFor >= Limits.TimeToLive - TagsOutlive;
            DistributedCacheEntryOptions For(TimeSpan longer) =>
                new() { AbsoluteExpirationRelativeToNow = isEndless ? null : validFor + longer };
            await Task.WhenAll((tags ?? []).Distinct().Select(
                tag => cache.SetAsync(Tagged(tag) + hash, [], For(TagsOutlive), cancellationToken)))
                .ConfigureAwait(false);
            await cache.SetAsync(Responses + hash, value, For(TimeSpan.Zero), cancellationToken).ConfigureAwait(false);
        }

        /// <summary>
        /// Deletes all responses with a tag. Uses the client's deadline, not the cache's short one, because an eviction
        /// must not be dropped.
        /// </summary>
        public async ValueTask EvictByTagAsync(string tag, CancellationToken cancellationToken)
        {
            var tagged = prefix + Tagged(tag);
            var chunks = client.ListAsync(tagged, values: false, cancellationToken)
                .Select(entry => new BatchOperation.Delete(prefix + Responses + entry.Key[tagged.Length..]))
                .Chunk(Chunk);
            await foreach (var deletes in chunks.ConfigureAwait(false))
            {
                var results = await client.BatchAsync(deletes, null, cancellationToken).ConfigureAwait(false);
                foreach (var (delete, result) in deletes.Zip(results))
                    if (!IsGone(result))
                        await client.DeleteAsync(delete.Key, null, cancellationToken).ConfigureAwait(false);
            }
        }

        private static bool IsGone(BatchResult result) =>
            result is BatchResult.Written { Result: WriteResult.Committed or WriteResult.ConditionFailed };

        private static string Tagged(string tag) => $"tags/{Hash(tag)}/";

        /// <summary>
        /// Hashes a cache key or tag, which may be of any length and may contain secrets from a query string.
        /// </summary>
        private static string Hash(string text)
        {
            ArgumentNullException.ThrowIfNull(text);
            return Convert.ToHexStringLower(SHA256.HashData(MemoryMarshal.AsBytes(text.AsSpan())));
        }
    }
}
