using System.Collections.Concurrent;
using System.Text;
using OrleansKv.Client;
using OrleansKv.TestKit.Histories;

namespace OrleansKv.Faults.Load;

/// <summary>
/// .NET clients at every node that transfer between accounts, append to several lists at a time, and read both. They
/// retry as programs do. Each append also writes a lease, most of them with a time to live.
/// </summary>
internal sealed class TransactionLoad : IAsyncDisposable
{
    private static readonly string[] Accounts = [.. Enumerable.Range(0, 5).Select(i => $"accounts/{i}")];
    private static readonly string[] Lists = [.. Enumerable.Range(0, 4).Select(i => $"lists/{i}")];
    private static readonly string[] Leases = [.. Enumerable.Range(0, 4).Select(i => $"leases/{i}")];
    private static readonly TimeSpan?[] TimesToLive = [null, TimeSpan.FromSeconds(0.1), TimeSpan.FromHours(1)];

    private readonly HistoryClock _clock = new();
    private readonly List<IDisposable> _owned = [];
    private readonly ConcurrentQueue<Appended> _appends = new();
    private readonly ConcurrentQueue<(Transcribed Request, string[][] Lists)> _reads = new();
    private readonly ConcurrentDictionary<string, int> _served = new();
    private readonly HttpKeyValueClient _judge;
    private readonly Task _running;
    private volatile bool _stopping;
    private int _transfers;
    private int _unknownTransfers;
    private int _ids;

    public TransactionLoad(LocalCluster cluster, Surroundings around, int seed)
    {
        _judge = Client(cluster.Nodes, around, Poll.Patience);
        Func<IKeyValueClient, Random, Task<bool>>[] kinds = [TransferAsync, AppendAsync, ReadAsync];
        _running = Task.WhenAll(
            from node in cluster.Nodes
            let client = Client([node], around, FaultLoad.Patience)
            from kind in kinds.Index()
            let random = new Random(unchecked((seed * 100) + (node.Name[0] * 10) + kind.Index))
            select Task.Run(() => RunAsync($"{node.Name} {kind.Index}", () => kind.Item(client, random))));
    }

    public override string ToString() =>
        $"{_transfers} transfers and {_unknownTransfers} unknown; {_appends.Count} appends, "
        + $"{_appends.Count(append => append.Outcome is WriteResult.Unknown)} of them unknown; {_reads.Count} reads";

    /// <summary>Until each kind of client at each of these nodes was served so many more times.</summary>
    public Task ServedAsync(IEnumerable<Node> nodes, int times)
    {
        var wanted = (from node in nodes from kind in Enumerable.Range(0, 3) select $"{node.Name} {kind}")
            .ToDictionary(name => name, name => _served.GetValueOrDefault(name) + times);
        return Poll.UntilAsync(
            "the clients are served",
            () => _running.IsCompleted || wanted.All(client => _served.GetValueOrDefault(client.Key) >= client.Value),
            state: () => string.Join(", ", _served));
    }

    /// <summary>Stops the clients, and judges all that they saw by what the cluster holds in the end.</summary>
    public async Task PassAsync()
    {
        _stopping = true;
        await _running;
        Assert.True(await ReadAsync(_judge, new(0)));
        Assert.InRange(await _judge.GetAsync<int>("transfers"), _transfers, _transfers + _unknownTransfers);
        var final = _reads.Last().Lists;
        var history = _appends.Select(append => Transcribe(append, final)).OfType<Transcribed>().ToList();
        foreach (var (request, lists) in _reads)
        {
            history.Add(request);
            foreach (var (i, list) in lists.Index())
            {
                Assert.Equal(final[i].Take(list.Length), list);
                request.Reads[Lists[i]] = Length(list.Length);
            }
        }
        var (holds, unexplained) = Serializability.Check(history);
        Assert.True(holds, $"No order explains {unexplained}");
    }

    public async ValueTask DisposeAsync()
    {
        _stopping = true;
        await Task.WhenAny(_running);
        foreach (var owned in _owned) owned.Dispose();
    }

    /// <summary>A list only grows, so its length stands for its value.</summary>
    private static string? Length(int items) => items == 0 ? null : $"{items}";

    /// <returns>Null if it has not taken effect.</returns>
    private static Transcribed? Transcribe(Appended append, string[][] final)
    {
        var counts = append.Lists.Select(list => final[list].Count(id => id == append.Id)).Distinct().ToArray();
        Assert.True(
            (append.Outcome, counts) is (WriteResult.Committed or WriteResult.Unknown, [1])
                or (not WriteResult.Committed, [0]),
            $"{append} is {string.Join(" and ", counts)} times in its lists.");
        if (counts is [0]) return null;
        var request = new Transcribed(append.Invoked);
        if (append.Outcome is WriteResult.Committed) request.Returned = append.Returned;
        foreach (var list in append.Lists)
        {
            var before = Array.IndexOf(final[list], append.Id);
            (request.Reads[Lists[list]], request.Writes[Lists[list]]) = (Length(before), Length(before + 1));
        }
        var lease = Leases[append.Lists[0]];
        request.Writes[lease] = append.Id;
        if (append.TimeToLive is { } ttl)
            request.TimesToLive[lease] = new((long)ttl.TotalMicroseconds, HistoryClock.Bounds);
        return request;
    }

    private async Task RunAsync(string name, Func<Task<bool>> step)
    {
        using var breath = new PeriodicTimer(FaultLoad.Pause);
        try
        {
            while (!_stopping && await breath.WaitForNextTickAsync())
                if (await step())
                    _served.AddOrUpdate(name, 1, (_, times) => times + 1);
        }
        finally
        {
            _stopping = true; // so that a violation is reported, and not a client that is no longer served
        }
    }

    private async Task<bool> TransferAsync(IKeyValueClient client, Random random)
    {
        var (from, amount) = (random.Next(Accounts.Length), random.Next(1, 100));
        string[] two = [Accounts[from], Accounts[(from + random.Next(1, Accounts.Length)) % Accounts.Length]];
        try
        {
            var found = await client.GetManyAsync<int>(two);
            var transfer = new Transaction().Then(new BatchOperation.Increment("transfers"));
            foreach (var (key, entry, by) in two.Zip(found, [-amount, amount]))
                transfer.If(key, entry is null ? Condition.Absent : Condition.At(entry.Revision))
                    .Then(new BatchOperation.Set(key, Value.FromJson((entry?.Value ?? 0) + by)));
            if ((await client.TransactAsync(transfer)).Succeeded) Interlocked.Increment(ref _transfers);
            return true;
        }
        catch (KeyValueException e) when (e is StoreUnavailableException or ChangeNotAppliedException
            or OutcomeUnknownException)
        {
            if (e is OutcomeUnknownException) Interlocked.Increment(ref _unknownTransfers);
            return false;
        }
    }

    private async Task<bool> AppendAsync(IKeyValueClient client, Random random)
    {
        var (id, invoked) = ($"{Interlocked.Increment(ref _ids)}", _clock.Stamp());
        int[] lists = [.. Enumerable.Range(0, Lists.Length).OrderBy(_ => random.Next()).Take(random.Next(2, 4))];
        var ttl = TimesToLive[random.Next(TimesToLive.Length)];
        var result = await client.TryTransactAsync(new Transaction()
            .Then(new BatchOperation.Set(Leases[lists[0]], Value.FromText(id), new() { TimeToLive = ttl }))
            .Then(lists.Select(list => new BatchOperation.Append(Lists[list], Value.FromText($"{id},")))));
        _appends.Enqueue(new(id, lists, ttl, result.Outcome, invoked, _clock.Stamp()));
        return result.Succeeded;
    }

    private async Task<bool> ReadAsync(IKeyValueClient client, Random _)
    {
        try
        {
            var request = new Transcribed(_clock.Stamp());
            var found = await client.GetManyAsync([.. Leases, .. Lists]);
            request.Returned = _clock.Stamp();
            foreach (var (key, lease) in Leases.Zip(found))
            {
                request.Reads[key] = lease is null ? null : Encoding.UTF8.GetString(lease.Value!.Bytes.Span);
                request.ExpiresAt[key] = _clock.TimeOf(lease?.ExpiresAt);
            }
            _reads.Enqueue((request, [.. found.Skip(Leases.Length).Select(ItemsOf)]));
            Assert.Equal(0, (await client.GetManyAsync<int>(Accounts)).Sum(account => account?.Value ?? 0));
            return true;
        }
        catch (StoreUnavailableException)
        {
            return false;
        }

        static string[] ItemsOf(KeyEntry? list) =>
            list is null ? [] : Encoding.UTF8.GetString(list.Value!.Bytes.Span).Split(',')[..^1];
    }

    private HttpKeyValueClient Client(IEnumerable<Node> nodes, Surroundings around, TimeSpan deadline)
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = (context, cancellation) => NodeClient.ConnectAsync(around, context, cancellation),
        };
        var options = new OrleansKvHttpOptions { CreateHandler = () => handler, Retry = { Deadline = deadline } };
        foreach (var node in nodes) options.Nodes.Add(node.Http);
        var client = new HttpKeyValueClient(options);
        _owned.AddRange([client, handler]);
        return client;
    }

    private sealed record Appended(
        string Id, int[] Lists, TimeSpan? TimeToLive, WriteResult Outcome, long Invoked, long Returned);
}
