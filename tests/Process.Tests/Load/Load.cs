using System.Collections.Concurrent;
using System.Diagnostics;

namespace OrleansKv.Processes;

/// <summary>
/// Clients that write and read all the time, each bound to one node, and judge every answer.
/// </summary>
internal sealed class Load
{
    /// <summary>
    /// The shortest time from one request of a client to its next: on a fast machine the rest is left to the nodes that
    /// start and catch up meanwhile.
    /// </summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(Effort.Of(usually: 25, inLongRuns: 10));

    private const int ClientsPerNode = 3;
    private const int KeysPerClient = 5;

    private readonly ConcurrentQueue<string> _violations = new();
    private readonly List<OwnedKey> _keys = [];
    private readonly Task _running;
    private volatile bool _stopping;
    private int _acknowledged;

    /// <param name="name">The first part of the names of its keys: no other load may have used it.</param>
    public Load(IEnumerable<Node> through, string name = "load")
    {
        var clients = (
            from node in through
            from i in Enumerable.Range(0, ClientsPerNode)
            select (node, i)).ToList();
        var owned = clients.ConvertAll(client => Keys($"{name}/{client.node.Name}{client.i}"));
        _running = Task.WhenAll(clients.Select(
            (client, i) => Task.Run(() => RunAsync(client.node.Client, owned[i], new(i)))));
    }

    public IReadOnlyList<OwnedKey> All => _keys;

    /// <summary>Writes that were answered with success.</summary>
    public int Acknowledged => Volatile.Read(ref _acknowledged);

    /// <summary>Continues until this many more writes are acknowledged, and for at least this time.</summary>
    public Task GoOnAsync(int writes, TimeSpan time = default)
    {
        var (until, since) = (Acknowledged + writes, Stopwatch.GetTimestamp());
        return Poll.UntilAsync(
            $"{writes} more writes are acknowledged",
            () => Acknowledged >= until && Stopwatch.GetElapsedTime(since) >= time,
            Poll.Patience + time);
    }

    /// <summary>Ends the load: every answer was one that a single machine could have given.</summary>
    public async Task StopAsync()
    {
        _stopping = true;
        await _running;
        Assert.Empty(_violations);
    }

    /// <summary>After the load: every node still has every acknowledged write.</summary>
    public async Task VerifyAsync(IEnumerable<Node> nodes)
    {
        foreach (var node in nodes)
            foreach (var key in _keys)
            {
                var floor = key.Floor;
                var answer = await node.Client.ReadAsync(key.Name);
                if (floor > 0) answer.MustBe(200);
                Judge(key.EndRead(floor, answer));
            }
        Assert.Empty(_violations);
    }

    private List<OwnedKey> Keys(string client)
    {
        var numbers = Enumerable.Range(0, KeysPerClient);
        var keys = numbers.Select(i => new OwnedKey($"{client}/{i}")).ToList();
        _keys.AddRange(keys);
        return keys;
    }

    private async Task RunAsync(NodeClient client, List<OwnedKey> own, Random random)
    {
        using var breath = new PeriodicTimer(Pause);
        while (!_stopping)
        {
            if (random.Next(2) == 0) await WriteAsync(client, own[random.Next(own.Count)]);
            else await ReadAsync(client, _keys[random.Next(_keys.Count)]);
            await breath.WaitForNextTickAsync();
        }
    }

    private async Task WriteAsync(NodeClient client, OwnedKey key)
    {
        var (floor, value) = (key.Floor, key.Begin());
        var answer = await client.PutAsync(key.Name, $"{value}");
        Judge(key.EndWrite(value, floor, answer));
        if (answer.IsSuccess) Interlocked.Increment(ref _acknowledged);
    }

    private async Task ReadAsync(NodeClient client, OwnedKey key)
    {
        var floor = key.Floor;
        var answer = await client.GetAsync(key.Name);
        Judge(key.EndRead(floor, answer));
    }

    private void Judge(string? broken)
    {
        if (broken is not null) _violations.Enqueue(broken);
    }
}
