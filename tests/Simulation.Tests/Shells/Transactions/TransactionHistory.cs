using System.Text;
using OrleansKv.TestKit.Histories;

namespace OrleansKv.Simulation.Shells;

/// <summary>What the clients of a run with transactions have seen, and the verdict on it.</summary>
internal sealed class TransactionHistory(ShellWorld world)
{
    /// <summary>By then every lock must be gone, although no client asks for its key.</summary>
    private const long ReleaseTime = 30_000;

    private readonly List<Transcribed> _requests = [];
    private readonly Dictionary<(Key, long), string?> _values = [];
    private readonly Dictionary<(Key, string), long> _revisions = [];
    private List<TransactionClient> _clients = [];

    public bool IsDone => _clients.TrueForAll(client => client.IsDone);

    /// <summary>Transactions on several keys that were acknowledged with writes.</summary>
    public int Commits { get; set; }

    public IReadOnlyList<Transcribed> All => _requests;

    /// <summary>
    /// Each request that has tried to remove a key, with the time from which it could. A backup may show the effect of
    /// an attempt that failed afterward.
    /// </summary>
    public List<(Key Key, Transcribed Request, long From)> Removals { get; } = [];

    public bool IsUndecided { get; private set; }

    public static string? TextOf(Value? value) => value is null ? null : Encoding.ASCII.GetString(value.Bytes.Span);

    public void Start()
    {
        _clients = [.. Enumerable.Range(1, world.Plan.TransactionClients).Select(i => new TransactionClient(world, i))];
        foreach (var client in _clients) client.Start();
    }

    public Transcribed Begin()
    {
        _requests.Add(new(world.Stamp()));
        return _requests[^1];
    }

    public void End(Transcribed request)
    {
        request.Returned = Math.Min(request.Returned, world.Stamp());
        world.Note(null, $"a client is answered: {request}");
    }

    /// <summary>Adds a read that has ended, in the order of the invocations.</summary>
    public void Add(Transcribed read) =>
        _requests.Insert(_requests.FindLastIndex(request => request.Invoked < read.Invoked) + 1, read);

    /// <summary>It was definitely not applied, and shows nothing.</summary>
    public void Drop(Transcribed request) => _requests.Remove(request);

    /// <summary>A revision names one value, and a value keeps its revision.</summary>
    public void Saw(Key key, long revision, string? value)
    {
        if (!_values.TryAdd((key, revision), value) && _values[(key, revision)] != value)
            world.Fail(new(key, $"revision {revision} was shown with {_values[(key, revision)]} and with {value}"));
        if (value is not null && !_revisions.TryAdd((key, value), revision) && _revisions[(key, value)] != revision)
            world.Fail(new(key, $"{value} was shown at revision {_revisions[(key, value)]} and at {revision}"));
    }

    /// <summary>Reads all keys, once all nodes are up and the trouble is over.</summary>
    public void Finish()
    {
        if (!world.Loop.Run(ReleaseTime, () => !world.Keys.Any(IsLocked)))
            throw new Violation(world.Keys.First(IsLocked), "a lock stays");
        if (!new TransactionClient(world, 0).TryReadAll()) throw new Violation(null, "a healed cluster does not serve");
    }

    /// <param name="judge">Counts this history among those that were decided, or not.</param>
    public Violation? Verdict(Judge judge)
    {
        var (holds, unexplained) = Serializability.Check(_requests, 200_000);
        IsUndecided = holds is null;
        judge.Count(!IsUndecided, _requests.Count(request => request.Returned == long.MaxValue));
        if (unexplained is null) return null;
        var before = _requests.Where(request => request.Invoked <= unexplained.Returned);
        return new(null, $"no order explains {unexplained}:\n{string.Join('\n', before)}", unexplained.Returned);
    }

    private bool IsLocked(Key key) =>
        world.Nodes.Any(node => node.IsVoter && node.Disk.Shows(key).Item2?.Lock is not null);
}
