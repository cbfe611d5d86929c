using System.Runtime.CompilerServices;

namespace OrleansKv.Client;

/// <summary>Adds entries to sequences, whose keys the store numbers.</summary>
public static class SequenceCalls
{
    /// <summary>Stores a value under the next key of a sequence. The client's retries never add it twice.</summary>
    /// <param name="prefix">What the keys of the sequence begin with, such as "jobs/".</param>
    /// <param name="options">
    /// The options of the write. They must have no condition, because the key is always new.
    /// </param>
    /// <returns>The new key; see <see cref="SequenceKeys"/>.</returns>
    /// <exception cref="KeyValueException">The change did not commit, or its outcome is unknown.</exception>
    public static async Task<string> PushAsync(
        this IKeyValueClient client, string prefix, Value value, WriteOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        var result = await client.TryPushAsync(prefix, value, options, cancellationToken).ConfigureAwait(false);
        return SequenceKeys.KeyAt(prefix, result.OrThrow(prefix).Number!.Value);
    }

    /// <inheritdoc cref="PushAsync(IKeyValueClient, string, Value, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<string> PushAsync(
        this IKeyValueClient client, string prefix, Value value, CancellationToken cancellationToken) =>
        PushAsync(client, prefix, value, options: null, cancellationToken);

    /// <summary>Stores a value as JSON under the next key of a sequence, which adds a job to that queue.</summary>
    /// <exception cref="System.Text.Json.JsonException">The value cannot be written as JSON.</exception>
    /// <inheritdoc cref="PushAsync(IKeyValueClient, string, Value, WriteOptions?, CancellationToken)"/>
    public static Task<string> PushAsync<T>(
        this IKeyValueClient client, string prefix, T value, WriteOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        var json = TypedCalls.Encode(prefix, value, TypedCalls.InfoOf<T>(client));
        return PushAsync(client, prefix, json, options, cancellationToken);
    }

    /// <inheritdoc cref="PushAsync{T}(IKeyValueClient, string, T, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<string> PushAsync<T>(
        this IKeyValueClient client, string prefix, T value, CancellationToken cancellationToken) =>
        PushAsync(client, prefix, value, options: null, cancellationToken);

    /// <summary>Validates a push, and represents it as a put whose key is the prefix of the sequence.</summary>
    /// <exception cref="ArgumentException">An argument cannot be sent; the message says which.</exception>
    internal static PreparedOperation Prepare(string prefix, Value value, WriteOptions? options)
    {
        ArgumentNullException.ThrowIfNull(prefix);
        if (SequenceKeys.ProblemOf(prefix) is { } problem) throw new ArgumentException(problem, nameof(prefix));
        if (options is { Condition.Kind: not ConditionKind.Always })
            throw new ArgumentException("A push takes no condition: its key is always new.", nameof(options));
        if (options is not { Delay: { Ticks: not 0 } delay })
            return PreparedOperation.Of(OperationTable.Put, prefix, options, value);
        if (JobKey.ProblemOfQueue(prefix) is { } noQueue) throw new ArgumentException(noQueue, nameof(prefix));
        if (QueueLimits.ProblemOfDelay(delay) is { } noDelay) throw new ArgumentException(noDelay, nameof(options));
        var put = PreparedOperation.Of(OperationTable.Put, prefix, options with { Delay = default }, value);
        return put with { Change = put.Change! with { Delay = delay } };
    }
}
