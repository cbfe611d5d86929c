using System.Text.Json;
using System.Text.Json.Serialization;

namespace OrleansKv.Cli.Diagnosis;

/// <summary>Finds unread queues, stuck subscribers and dead letters in the keys of an application.</summary>
internal sealed class StreamChecks(ExaminedKeys keys, TimeProvider time)
{
    /// <summary>
    /// The most stuck subscriptions of one queue that are named. If more are stuck, they probably have one cause.
    /// </summary>
    private const int Named = 10;

    /// <summary>
    /// Seconds of failures after which a subscription counts as stuck. A delivery may fail once or twice when a silo
    /// restarts.
    /// </summary>
    private const int LongFailure = 5;

    /// <summary>Seconds of lag after which a subscription counts as stuck.</summary>
    private const int LongWait = 60;

    private const string Advice =
        "Later events of the subscription wait. Fix the subscriber, or start the application if it is stopped: "
        + "docs/streams.md, Failing subscribers.";

    /// <summary>
    /// How long a checkpoint must stand still before its queue counts as unread. A reader saves its checkpoint every
    /// second, or every six if it is very large.
    /// </summary>
    private static readonly TimeSpan LongSilence = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    /// <summary>The queues that had events beyond their checkpoints when they were first checked.</summary>
    private readonly List<Unread> _waiting = [];

    public async Task<List<Finding>> FindAsync(CancellationToken cancellation)
    {
        var findings = new List<Finding>();
        var rest = new ListQuery(Applications.Streams, null, 1);
        while (await keys.List(rest, false).FirstOrDefaultAsync(cancellation) is { } first
            && first.Key.Split('/') is [_, var name, "checkpoints" or "dead" or "events" or "queues", ..])
        {
            var (prefix, provider) = (Applications.Streams + name, Describe(name));
            await foreach (var checkpoint in keys.Below($"{prefix}/checkpoints/"))
                findings.AddRange(Stuck(provider, checkpoint.Value!, time.GetUtcNow()));
            if (await keys.Below($"{prefix}/dead/", values: false).CountAsync(cancellation) is > 0 and var letters)
                findings.Add(new(
                    $"The stream {provider} has {Print.Count(letters, "dead letter")}.",
                    "Send them again or delete them with IStreamDeadLetters: docs/streams.md, Dead letters."));
            _waiting.AddRange(await UnreadAsync(name));
            rest = rest with { From = prefix + (char)('/' + 1) };
        }
        return findings;
    }

    /// <summary>
    /// Reports the queues that no silo reads. It waits to see whether their checkpoints move, since a busy queue is
    /// always a little ahead of its checkpoint.
    /// </summary>
    /// <remarks>Call <see cref="FindAsync"/> first.</remarks>
    public async Task<IEnumerable<Finding>> FindUnreadAsync(CancellationToken cancellation)
    {
        var waiting = _waiting;
        for (var since = time.GetTimestamp(); waiting.Count > 0 && time.GetElapsedTime(since) < LongSilence;)
        {
            await Task.Delay(Pause, time, cancellation);
            var now = new List<Unread>();
            foreach (var provider in waiting.Select(queue => queue.Provider).Distinct())
                now.AddRange(await UnreadAsync(provider));
            waiting = [.. now.IntersectBy(waiting.Select(queue => queue.Place), queue => queue.Place)];
        }
        return waiting.GroupBy(queue => queue.Provider).Select(queues => new Finding(
            $"No silo reads queue {string.Join(", ", queues.Select(queue => queue.Queue))} of the stream "
            + $"{Describe(queues.Key)}. Entries that are waiting: {queues.Sum(queue => queue.Entries):N0}.",
            "The events are kept. Add the provider to every silo of the cluster, or start the application if it is "
            + "stopped: docs/streams.md, Monitoring."));
    }

    /// <summary>Reports the subscribers that a queue's checkpoint shows as failing or far behind.</summary>
    /// <param name="provider">The stream provider as messages describe it.</param>
    public static IEnumerable<Finding> Stuck(string provider, Value checkpoint, DateTimeOffset now)
    {
        var stuck = (Parse(checkpoint)?.Lagging ?? []).OfType<Lag>()
            .Where(lag => Age(lag.Failure?.Since) >= LongFailure || Age(lag.Since) >= LongWait).ToList();
        var problems = stuck.Take(Named).Select(lag =>
            ((lag.Subscriber ?? lag.Subscription) is { } name ? $"The subscriber {name}" : "The lookup of subscribers")
            + $" of the stream {lag.Stream} ({provider}) " + (lag.Failure is { } failure
                ? $"has been failing for {Age(failure.Since):N0} s. {failure.Error?.ReplaceLineEndings(" ")}".TrimEnd()
                : $"is {Age(lag.Since):N0} s behind.")).ToList();
        if (stuck.Count > Named) problems.Add($"In all, {stuck.Count:N0} subscribers of that queue are stuck.");
        return problems.Select((problem, i) => new Finding(problem, i == problems.Count - 1 ? Advice : null));

        long Age(long? since) => since > 0 ? (now.ToUnixTimeMilliseconds() - since.Value) / 1000 : 0;
    }

    private static Checkpoint? Parse(Value checkpoint)
    {
        try
        {
            return JsonSerializer.Deserialize(checkpoint.Bytes.Span, CheckpointJson.Default.Checkpoint);
        }
        catch (JsonException)
        {
            return null; // an application without Orleans may use these keys for something else
        }
    }

    private string Describe(string provider) => $"provider {provider} of {keys.Application}";

    /// <summary>Returns the queues of a provider that have events beyond their checkpoints.</summary>
    private async Task<List<Unread>> UnreadAsync(string provider)
    {
        var prefix = Applications.Streams + provider;
        var checkpoints = await keys.Below($"{prefix}/checkpoints/")
            .ToDictionaryAsync(entry => entry.Key.Split('/')[^1], entry => Parse(entry.Value!));
        var unread = new List<Unread>();
        await foreach (var head in keys.Below(SequenceKeys.HeadOf($"{prefix}/events/")))
        {
            var queue = head.Key.Split('/')[^2];
            var next = checkpoints.GetValueOrDefault(queue) is { } saved ? Math.Max(1, saved.Read ?? saved.Next) : 1;
            if (SequenceKeys.PositionIn(head.Value!) is { } last && last >= next)
                unread.Add(new(provider, queue, next, last + 1 - next));
        }
        return unread;
    }

    /// <param name="Next">The first position that was not read.</param>
    private sealed record Unread(string Provider, string Queue, long Next, long Entries)
    {
        public (string, string, long) Place => (Provider, Queue, Next);
    }

    internal sealed record Checkpoint(long Next, long? Read, Lag?[]? Lagging);

    internal sealed record Lag(string Stream, string? Subscription, string? Subscriber, long Since, Failure? Failure);

    internal sealed record Failure(long Since, string? Error);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(StreamChecks.Checkpoint))]
internal sealed partial class CheckpointJson : JsonSerializerContext;
