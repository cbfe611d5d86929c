using System.Collections.Concurrent;
using System.Diagnostics;

namespace OrleansKv.Faults.Load;

/// <summary>
/// Clients at every node, one for each owner's keys, that read, write, compare and set, touch, increment, delete and
/// let keys expire. Each uses only its own class of keys, so that one that waits for a lost owner does not delay the
/// other classes.
/// </summary>
internal sealed class FaultLoad : IAsyncDisposable
{
    /// <summary>The product promises an answer within 3 s; after this time a request is cut off.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(4);

    /// <summary>The pause between two requests of a client: leaves the machine capacity to recover.</summary>
    /// <remarks>The default run shares the machine with other tests.</remarks>
    public static readonly TimeSpan Pause =
        TimeSpan.FromMilliseconds(Effort.IsLong || Settings.Minutes is not null || Settings.IsComparing ? 10 : 25);

    private static readonly int[] TtlSeconds = [0, 1, 3600];

    private static int _loads;

    private readonly string _prefix = $"load{Interlocked.Increment(ref _loads)}";
    private readonly List<NodeClient> _clients = [];
    private readonly ConcurrentQueue<string> _violations = new();
    private readonly ConcurrentDictionary<string, int> _unknown = new();
    private readonly TimeSpan _pause;
    private readonly Task _running;
    private volatile bool _stopping;

    /// <param name="pause">Null: <see cref="Pause"/>.</param>
    /// <param name="hasWrongClock">Whether the clock of one node may be set.</param>
    public FaultLoad(IEnumerable<Node> nodes, int seed, TimeSpan? pause = null, bool hasWrongClock = false)
    {
        Recorder = new(hasWrongClock);
        _pause = pause ?? Pause;
        var all = nodes.ToList();
        var slots = all.ToDictionary(
            node => node.Name,
            node => Enumerable.Range(0, 2).Select(i => new KeySlot($"{_prefix}/{i}", node.Name)).ToArray());
        _clients.AddRange(all.Select(node => node.NewClient(Patience)));
        _running = Task.WhenAll(
            from side in all.Select((node, i) => (node.Name, Client: _clients[i]))
            from owner in all
            let random = new Random(unchecked((seed * 100) + (side.Name[0] * 10) + owner.Name[0]))
            select Task.Run(() => RunAsync(side.Name, side.Client, slots[owner.Name], random)));
    }

    public string Prefix => $"{_prefix}/";

    /// <summary>Whether a 507 is justified: while one node is full, a busy machine can make another one late.</summary>
    public Func<bool> AllowsFullDisks { get; init; } = () => false;

    public Recorder Recorder { get; }

    public Timeline Timeline { get; } = new();

    /// <summary>Unknown outcomes by node and reason, with their number.</summary>
    public string Unknown => string.Join(
        "; ", _unknown.OrderByDescending(u => u.Value).Select(u => $"{u.Value} at {u.Key}"));

    /// <summary>Answers that no fault justifies.</summary>
    public IReadOnlyCollection<string> Violations => _violations;

    /// <summary>Waits for this time, and until this many more requests were served.</summary>
    public Task GoOnAsync(TimeSpan time, int served = 0)
    {
        var (until, since) = (Timeline.Served + served, Stopwatch.GetTimestamp());
        return Poll.UntilAsync(
            $"{served} more requests are served",
            () => Timeline.Served >= until && Stopwatch.GetElapsedTime(since) >= time,
            Poll.Patience + time);
    }

    public Task StopAsync()
    {
        _stopping = true;
        return _running;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        foreach (var client in _clients) client.Dispose();
    }

    private async Task RunAsync(string side, NodeClient client, KeySlot[] slots, Random random)
    {
        using var breath = new PeriodicTimer(_pause);
        var known = new Dictionary<string, long>();
        while (!_stopping)
        {
            var slot = slots[random.Next(slots.Length)];
            var key = slot.NextKey();
            var began = Stopwatch.GetTimestamp();
            var answer = await AskAsync(client, key, known.GetValueOrDefault(key), random);
            Timeline.Add(new(began, Stopwatch.GetTimestamp(), side, slot.Owner, answer.Status));
            if (known.Count > 8) known.Clear();
            if (answer.Revision is { } revision) known[key] = revision;
            if (answer.IsUnknown || answer.Status == 507) slot.NoteUnknown(); // a delete with a 507 is unknown too
            if (answer.Status == 504) _unknown.AddOrUpdate($"{side}: {ReasonOf(answer)}", 1, (_, n) => n + 1);
            Judge(key, answer);
            await breath.WaitForNextTickAsync();
        }
    }

    /// <summary>The first sentence; the advice that follows is always the same.</summary>
    private static string ReasonOf(Answer answer) =>
        answer.Json().GetProperty("detail").GetString()!.Split(". ")[0];

    private Task<Answer> AskAsync(NodeClient client, string key, long revision, Random random) =>
        random.Next(100) switch
        {
            < 40 => Recorder.GetAsync(client, key),
            < 44 => Recorder.TouchAsync(client, key, TtlSeconds[random.Next(TtlSeconds.Length)]),
            < 48 => Recorder.IncrementAsync(client, key, TtlSeconds[random.Next(TtlSeconds.Length)]),
            < 56 => Recorder.PutAsync(client, key),
            < 62 => Recorder.PutAsync(client, key, ttl: 1),
            < 66 => Recorder.PutAsync(client, key, ttl: 3600),
            // With a revision, a stranded put cannot explain the loss of a later value by arriving late.
            < 78 => Recorder.PutAsync(client, key, revision, ttl: 1),
            < 92 => Recorder.PutAsync(client, key, revision),
            _ => Recorder.DeleteAsync(client, key),
        };

    private void Judge(string key, Answer answer)
    {
        if (answer.Status == 507 && AllowsFullDisks()) return;
        if (answer.Status is not (404 or 412 or 503) && !answer.IsSuccess && !answer.IsUnknown)
            _violations.Enqueue($"{key}: {answer}");
        if (answer is { Status: 503, TellsWhenToRetry: false })
            _violations.Enqueue($"{key}: a refusal that does not say when to retry: {answer}");
    }
}
