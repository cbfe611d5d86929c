using System.Collections.Concurrent;
using System.Diagnostics;
using OrleansKv.Client;
using OrleansKv.Faults.Together;
using OrleansKv.TestKit.Histories;

namespace OrleansKv.Faults.Coordination;

/// <summary>The ways to push to one queue and to take from it, and the history of those calls.</summary>
internal sealed class QueueLoad(string name)
{
    private readonly HistoryClock _clock = new();
    private readonly ConcurrentQueue<QueueHistory.Push> _pushes = [];
    private readonly ConcurrentQueue<QueueHistory.Take> _takes = [];

    public int Delivered => _takes.Count(take => take is { IsUnknown: false, Item: not null });

    private string Prefix => $"{name}/";

    public async Task PushAsync(IKeyValueClient client)
    {
        var sent = _clock.Stamp();
        var outcome = CallOutcome.Committed;
        string? key = null;
        try
        {
            key = await client.PushAsync(Prefix, Value.FromText($"{sent}"));
        }
        catch (Exception e) when (e is ChangeNotAppliedException or StoreUnavailableException)
        {
            outcome = CallOutcome.NotApplied;
        }
        catch (OutcomeUnknownException)
        {
            outcome = CallOutcome.Unknown;
        }
        _pushes.Enqueue(new(Item: sent, sent, _clock.Stamp(), outcome, key));
    }

    /// <summary>Takes with the .NET client, which lists an entry and then deletes it.</summary>
    /// <returns>False if the queue was empty.</returns>
    public async Task<bool> TakeAsync(IKeyValueClient client)
    {
        var sent = _clock.Stamp();
        KeyEntry? entry;
        var isUnknown = false;
        try
        {
            entry = await client.TakeAsync(new() { Prefix = Prefix });
        }
        catch (TakeUnknownException e)
        {
            entry = e.Entry;
            isUnknown = true;
        }
        long? item = entry is null ? null : long.Parse(entry.Value!.Bytes.Span);
        _takes.Enqueue(new(sent, _clock.Stamp(), item, entry?.Key, isUnknown));
        return entry is not null;
    }

    /// <summary>Takes over HTTP without an idempotency key, so that a lost response may lose an entry.</summary>
    public async Task TakeOnceAsync(Node node)
    {
        // Every unknown outcome excuses one missing item, so send none to a node that is known to be down.
        if (!await node.Client.IsReadyAsync()) return;
        var sent = _clock.Stamp();
        var answer = await node.Client.PostOnceAsync($"/_/take?prefix={Prefix}");
        if (!answer.IsSurelyNotApplied) Record(sent, answer);
    }

    /// <summary>Takes over HTTP with an idempotency key, and tries node after node until one answers.</summary>
    public async Task TakeWithRetriesAsync(IReadOnlyList<NodeClient> nodes, int first)
    {
        var sent = _clock.Stamp();
        var age = Stopwatch.StartNew();
        var path = $"/_/take?prefix={Prefix}&idempotencyKey={Guid.NewGuid():N}";
        var answer = await nodes[first].PostAsync(path, "", age: 0);
        for (var next = first + 1; answer.Status is 0 or 503 or 504; next++)
        {
            await Callers.HoldAsync(0.05);
            answer = await nodes[next % nodes.Count].PostAsync(path, "", age.Elapsed.TotalSeconds);
        }
        Record(sent, answer);
    }

    /// <summary>Takes the remaining entries, after all other calls have ended.</summary>
    public async Task<QueueHistory> DrainAsync(IKeyValueClient client)
    {
        for (var hasMore = true; hasMore;) hasMore = await TakeAsync(client);
        return new([.. _pushes], [.. _takes]);
    }

    public override string ToString() =>
        $"{name}: {Delivered} delivered, {_takes.Count(take => take.IsUnknown)} unknown takes; pushes: "
        + string.Join(", ", _pushes.CountBy(push => push.Outcome).Select(count => $"{count.Value} {count.Key}"));

    private void Record(long sent, Answer answer)
    {
        if (!answer.IsUnknown) answer.MustSucceed();
        var take = new QueueHistory.Take(sent, _clock.Stamp(), null, null, answer.IsUnknown);
        if (answer.Status is not (0 or 204) && answer.Json().TryGetProperty("value", out var value))
            take = take with
            {
                Item = long.Parse(value.GetString()!),
                Key = answer.Json().GetProperty("key").GetString(),
            };
        _takes.Enqueue(take);
    }
}
