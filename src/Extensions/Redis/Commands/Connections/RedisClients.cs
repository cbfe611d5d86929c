using System.Collections.Concurrent;
using Microsoft.Extensions.Hosting;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// The open connections of a node. They are closed when the node stops serving, as Redis closes those of a former
/// primary: only then do clients ask a Sentinel again, and subscribers learn that they may have missed messages.
/// </summary>
internal sealed class RedisClients(IClusterView view, StoreEngine engine) : BackgroundService
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// How long the node must be unable to serve before connections are closed, and the interval between further
    /// closings. New connections are still accepted, so that monitoring works.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>The open sessions, each with whether its client believes that this node is a replica.</summary>
    private readonly ConcurrentDictionary<RedisSession, bool> _open = new();

    private readonly TimeProvider _time = engine.Time;
    private int _count;
    private long _accepted;
    private long _commands;

    /// <summary>
    /// The timestamp at which the current outage was noticed, or connections were last closed; null while the node
    /// serves.
    /// </summary>
    private long? _outage;

    private volatile bool _isDemoted;

    public ICollection<RedisSession> Open => _open.Keys;

    public long Accepted => Volatile.Read(ref _accepted);

    public long Commands => Volatile.Read(ref _commands);

    public int CommandsPerSecond { get; private set; }

    /// <summary>
    /// The bytes that one connection may buffer while memory is scarce: all connections together get a quarter of the
    /// budget.
    /// </summary>
    public int FairShare => (int)Math.Clamp(
        engine.Options.MaxRequestBytes / 4 / Math.Max(Volatile.Read(ref _count), 1), EngineLimits.FreeOutput,
        EngineLimits.SentAtATime);

    public long NextId() => Interlocked.Increment(ref _accepted);

    public void CountCommand() => Interlocked.Increment(ref _commands);

    public void Add(RedisSession session)
    {
        _open[session] = false;
        Interlocked.Increment(ref _count);
    }

    public void Remove(RedisSession session)
    {
        _open.TryRemove(session, out _);
        Interlocked.Decrement(ref _count);
    }

    /// <summary>
    /// Whether to report this node as a primary. A client that is told "replica" remembers it and sends no writes, so
    /// its connection is marked to be closed when the node recovers.
    /// </summary>
    public bool IsPrimaryFor(RedisSession session)
    {
        if (view.IsReady || !(_isDemoted || view.Status.Removed)) return true;
        _open.TryUpdate(session, true, false);
        return false;
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (true)
        {
            var (since, commands) = (_time.GetTimestamp(), Commands);
            await Task.Delay(Interval, _time, stoppingToken);
            CommandsPerSecond = (int)((Commands - commands) / _time.GetElapsedTime(since).TotalSeconds);
            CheckRole();
        }
    }

    private void CheckRole()
    {
        // A node that is still copying its data, or has just moved, is not ready. But it serves, so that is no outage.
        if (view.IsReady
            || view.Status is { Fill: not null, Removed: false } or { ProblemCode: ProblemCodes.NotReached })
        {
            (_outage, _isDemoted) = (null, false);
            foreach (var misinformed in _open.Where(client => client.Value)) misinformed.Key.Close();
        }
        else if (_time.GetElapsedTime(_outage ??= _time.GetTimestamp()) >= Patience
            || (!_isDemoted && view.Status.Removed))
        {
            (_outage, _isDemoted) = (_time.GetTimestamp(), true);
            foreach (var session in Open) session.Close();
        }
    }
}
