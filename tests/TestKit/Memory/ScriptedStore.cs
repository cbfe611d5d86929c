using System.Collections.Concurrent;

namespace OrleansKv.TestKit.Memory;

/// <summary>Ends every call as the test says, and records the calls.</summary>
internal sealed class ScriptedStore : IKeyValueStore
{
    private int _begun;

    public ReadResult Read { get; set; } = new ReadResult.Absent();

    public Outcome Write { get; set; } = new Outcome.Committed(1, true);

    public Queue<ListResult> Pages { get; } = [];

    public Change? LastChange { get; private set; }

    /// <summary>The retries that the engine has passed on for the retry log.</summary>
    public ConcurrentQueue<Change> NotedRetries { get; } = [];

    public Exception? Failure { get; set; }

    /// <summary>While set, a read hangs until the test ends it.</summary>
    public HangingRead? Hanging { get; set; }

    /// <summary>Changes and listings wait for it.</summary>
    public Task Resumed { get; set; } = Task.CompletedTask;

    /// <summary>Runs during each bulk call, which then applies none of its changes.</summary>
    public Action? BeforeBulkIsDeclined { get; set; }

    /// <summary>Changes and listings that have begun.</summary>
    public int Begun => Volatile.Read(ref _begun);

    public async ValueTask<ReadResult> GetAsync(
        Key key, Consistency consistency, CancellationToken cancellationToken)
    {
        if (Failure is not null) throw Failure;
        if (Hanging is not null) await Hanging.WaitAsync(cancellationToken);
        return Read;
    }

    public async ValueTask<Outcome> ChangeAsync(Key key, Change change, CancellationToken cancellationToken)
    {
        LastChange = change;
        await BeginAsync();
        return Failure is null ? Write : throw Failure;
    }

    public ValueTask<Outcome> ClearAsync(long revisionFloor, CancellationToken cancellationToken) =>
        Failure is null ? new(Write) : throw Failure;

    public async ValueTask<ListResult> ListAsync(ListQuery query, CancellationToken cancellationToken)
    {
        await BeginAsync();
        lock (Pages) return Pages.Dequeue();
    }

    private Task BeginAsync()
    {
        Interlocked.Increment(ref _begun);
        return Resumed;
    }
}

public sealed class HangingRead
{
    private const TaskCreationOptions Elsewhere = TaskCreationOptions.RunContinuationsAsynchronously;

    private readonly TaskCompletionSource _begun = new(Elsewhere);
    private readonly TaskCompletionSource _ended = new(Elsewhere);

    public Task Begun => _begun.Task;

    /// <summary>Whether the read's caller would stop waiting for it if the client left.</summary>
    public bool CanBeAbandoned { get; private set; }

    public void End() => _ended.SetResult();

    public Task WaitAsync(CancellationToken cancellationToken)
    {
        CanBeAbandoned = cancellationToken.CanBeCanceled;
        _begun.TrySetResult();
        return _ended.Task.WaitAsync(cancellationToken);
    }
}
