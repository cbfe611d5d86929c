using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Cli.Http;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Diagnosis;

/// <summary>Finds stuck subscribers and dead letters in the keys of the applications' stream providers.</summary>
internal sealed class StreamChecks(StoreClient store, ServerChoice servers, DateTimeOffset now)
{
    /// <summary>Of one queue. If more are stuck, they probably have one cause.</summary>
    private const int Named = 10;

    /// <summary>In seconds. A delivery may fail once or twice when a silo restarts.</summary>
    private const int LongFailure = 5;

    /// <summary>In seconds.</summary>
    private const int LongWait = 60;

    private const string Advice =
        "Later events of the subscription wait. Fix the subscriber, or start the application if it is stopped: "
        + "docs/streams.md, Failing subscribers.";

    public async Task<List<Finding>> FindAsync(CancellationToken cancellation)
    {
        var findings = new List<Finding>();
        try
        {
            var names = store.Access.Application is { } chosen
                ? [chosen]
                : await new ApplicationKeys(store, servers).NamesAsync(cancellation);
            foreach (var name in names) await ExamineAsync(name, findings, cancellation);
        }
        catch (CliException e)
        {
            // A token may show the status, but not the keys of applications.
            if (e.Code != ExitCode.Usage) findings.Add(new($"The streams were not checked. {e.Message}", null));
        }
        return findings;
    }

    /// <param name="provider">Its description.</param>
    public static IEnumerable<Finding> Stuck(string provider, Value checkpoint, DateTimeOffset now)
    {
        var stuck = LagsIn(checkpoint).OfType<Lag>()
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

    private static Lag?[] LagsIn(Value checkpoint)
    {
        try
        {
            return JsonSerializer.Deserialize(checkpoint.Bytes.Span, CheckpointJson.Default.Checkpoint)?.Lagging ?? [];
        }
        catch (JsonException)
        {
            return []; // an application without Orleans may use these keys for something else
        }
    }

    private async Task ExamineAsync(string application, List<Finding> findings, CancellationToken cancellation)
    {
        using var client = store.For(application);
        var rest = new ListQuery(Applications.Streams, null, 1);
        while (await List(rest, values: false).FirstOrDefaultAsync(cancellation) is { } first
            && first.Key.Split('/') is [_, var name, "checkpoints" or "dead" or "events" or "queues", ..])
        {
            var (prefix, provider) = (Applications.Streams + name, $"provider {name} of {application}");
            await foreach (var checkpoint in List(new($"{prefix}/checkpoints/", null, Limits.PageKeys), values: true))
                findings.AddRange(Stuck(provider, checkpoint.Value!, now));
            var letters = await List(new($"{prefix}/dead/", null, Limits.PageKeys), values: false)
                .CountAsync(cancellation);
            if (letters > 0)
                findings.Add(new(
                    $"The stream {provider} has {Print.Count(letters, "dead letter")}.",
                    "Send them again or delete them with IStreamDeadLetters: docs/streams.md, Dead letters."));
            rest = rest with { From = prefix + (char)('/' + 1) };
        }

        IAsyncEnumerable<KeyEntry> List(ListQuery query, bool values) =>
            client.PagesAsync(servers, query, values, cancellation)
                .SelectMany(page => KeyListing.EntriesOf(page).Select(KeyListing.Entry));
    }

    internal sealed record Checkpoint(Lag?[]? Lagging);

    internal sealed record Lag(string Stream, string? Subscription, string? Subscriber, long Since, Failure? Failure);

    internal sealed record Failure(long Since, string? Error);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(StreamChecks.Checkpoint))]
internal sealed partial class CheckpointJson : JsonSerializerContext;
