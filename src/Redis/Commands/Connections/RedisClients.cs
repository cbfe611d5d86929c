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
    /// A shorter outage closes nothing. During a longer one, connections are closed this often: they are still
    /// accepted, so that monitoring works.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>The open sessions, each with whether its client believes that this node is a replica.</summary>
    private readonly ConcurrentDictionary<RedisSession, bool> _open = new();

    private readonly TimeProvider _time = engine.Time;
    private long _accepted;
    private long _commands;

    /// <summary>When the outage was noticed, or last closed the connections.</summary>
    private long? _outage;

    private volatile bool _isDemoted;

    public ICollection<RedisSession> Open => _open.Keys;

    public long Accepted => Volatile.Read(ref _accepted);

    public long Commands => Volatile.Read(ref _commands);

    public int CommandsPerSecond { get; private set; }

    public long NextId() => Interlocked.Increment(ref _accepted);

    public void CountCommand() => Interlocked.Increment(ref _commands);

    public void Add(RedisSession session) => _open[session] = false;

    public void Remove(RedisSession session) => _open.TryRemove(session, out _);

    /// <summary>A client remembers a no, and sends no writes. So it is closed when the node serves again.</summary>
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
        // A node that is being filled is not ready, but is in touch with the others.
        if (view.IsReady || view.Status is { Fill: not null, Removed: false })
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
