using System.Globalization;
using Orleans.Configuration;
using OrleansKv.Client;
using OrleansKv.Providers;

namespace OrleansKv.Streaming;

/// <summary>
/// The queues of one stream provider in the store. Each is a sequence of numbered keys, with a checkpoint.
/// </summary>
/// <remarks>The keys are persisted, so their format must never change.</remarks>
internal sealed class StoredQueues(string name, ProviderStore store, OrleansKvStreamOptions options) : IQueues
{
    /// <summary>
    /// The most queues of a provider. Each queue uses one of the limited number of watches that a node allows.
    /// </summary>
    public const int MaxCount = 256;

    /// <summary>
    /// The default number of queues. Fewer queues batch more events into a write; more spread delivery over silos.
    /// </summary>
    private const int DefaultCount = 1;

    private readonly string _prefix = $"{Applications.Streams}{ProviderKeys.Part(name)}/";

    public ProviderStore Store => store;

    public TimeSpan Retention => options.Retention;

    public string DeadLetters => _prefix + "dead/";

    public string EntriesOf(int queue) => string.Create(CultureInfo.InvariantCulture, $"{_prefix}events/{queue}/");

    public string CheckpointOf(int queue) =>
        string.Create(CultureInfo.InvariantCulture, $"{_prefix}checkpoints/{queue}");

    /// <summary>
    /// Reads the number of queues, storing it on first use. All producers and readers must agree on it, or events would
    /// be reordered or never read.
    /// </summary>
    public async Task<int> CountAsync(CancellationToken cancellation)
    {
        var key = _prefix + "queues";
        ReadResult.Found? found;
        while ((found = await store.GetAsync(key, cancellation).ConfigureAwait(false)) is null)
            await store.TryChangeAsync(
                key, Value.FromJson(options.QueueCount ?? DefaultCount), WriteOptions.IfAbsent, cancellation)
                .ConfigureAwait(false);
        if (!int.TryParse(found.Value.Bytes.Span, CultureInfo.InvariantCulture, out var count)
            || count is < 1 or > MaxCount)
            throw new OrleansConfigurationException(
                $"The key '{key}' must hold the number of queues of the OrleansKv stream provider '{name}'.");
        return count == (options.QueueCount ?? count) ? count : throw new OrleansConfigurationException(
            $"The OrleansKv stream provider '{name}' has {count} queues in the store, and its QueueCount is "
            + $"{options.QueueCount}. The number cannot change: remove the option, or give the provider a new name.");
    }

    public async Task AppendAsync(int queue, byte[] entry, string id)
    {
        var (prefix, once) = (EntriesOf(queue), new WriteOptions { IdempotencyKey = id });
        WriteResult? unknown = null;
        try
        {
            var result = await store.Stop.PersistAsync(
                _ => store.Client.TryPushAsync(prefix, new(entry, Value.Binary), once), IsOpen, CancellationToken.None)
                .ConfigureAwait(false);
            // A retry that fails says nothing about the attempt whose answer was lost.
            (result is WriteResult.Committed ? result : unknown ?? result).OrThrow(prefix);
        }
        catch (KeyValueException e)
        {
            throw new OrleansException($"OrleansKv stream provider '{name}' failed to store an event. {e.Message}");
        }

        bool IsOpen(WriteResult result)
        {
            unknown ??= result as WriteResult.Unknown;
            return result is WriteResult.NotApplied or WriteResult.Unknown { IsForgotten: false };
        }
    }
}
