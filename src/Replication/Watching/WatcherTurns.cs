using System.Threading.Channels;

namespace OrleansKv.Replication.Watching;

/// <summary>
/// Resumes the watchers that have work a few at a time, in order of arrival (rule R155). Ten thousand resumed together
/// would fill the thread pool's queue, and the pings behind them would make a healthy node look down.
/// </summary>
/// <remarks>
/// Unlike a semaphore, this does not wait for a watcher to finish, so one that blocks delays no other.
/// </remarks>
internal sealed class WatcherTurns
{
    /// <summary>Watchers that are released before the node's other work runs again.</summary>
    internal const int Batch = 64;

    /// <summary>
    /// The watchers that wait to continue. Each waits at most once at a time, so the limit on watches bounds this
    /// queue.
    /// </summary>
    private readonly Channel<Turn> _waiting = Channel.CreateUnbounded<Turn>();
    private long _requested;

    /// <summary>The total number of watcher wake-ups.</summary>
    public long Requested => Volatile.Read(ref _requested);

    public Task NextAsync()
    {
        var turn = new Turn();
        Enqueue(turn);
        return turn.Task;
    }

    /// <summary>Queues a watcher to continue. It runs no watcher code, so the caller may hold a lock.</summary>
    public void Enqueue(Turn turn)
    {
        Interlocked.Increment(ref _requested);
        // After the node has stopped, its watchers still have to end.
        if (!_waiting.Writer.TryWrite(turn)) turn.SetResult();
    }

    public async Task RunAsync(CancellationToken cancellation)
    {
        using var stopping = cancellation.Register(() => _waiting.Writer.TryComplete());
        while (await _waiting.Reader.WaitToReadAsync(CancellationToken.None))
        {
            for (var released = 0; released < Batch && _waiting.Reader.TryRead(out var turn); released++)
                turn.SetResult();
            await Task.Yield();
        }
    }

    /// <summary>Completes when its watcher may continue.</summary>
    internal class Turn() : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
}
