using System.Collections.Concurrent;
using OrleansKv.Client;
using OrleansKv.Faults.Together;

namespace OrleansKv.Faults.Year;

/// <summary>A queue whose consumers always search behind the tombstones of earlier jobs.</summary>
internal sealed class JobQueue(IKeyValueClient store, Callers callers)
{
    private const string Prefix = "jobs/";

    private readonly ConcurrentDictionary<string, bool> _pushed = [];
    private readonly ConcurrentDictionary<string, bool> _taken = [];
    private readonly ConcurrentBag<string> _possiblyTaken = [];

    public void Start()
    {
        callers.Start("pushes", 1, every: 500, PushAsync);
        callers.Start("takes", 2, every: 800, TakeAsync);
    }

    /// <summary>Empties the queue, and checks that no job was lost. The callers must have stopped.</summary>
    public async Task FinishAsync()
    {
        await Poll.UntilAsync("the queue is empty", async () => !await TakeAsync());
        foreach (var key in _pushed.Keys.Except(_taken.Keys).Except(_possiblyTaken))
            callers.Check(false, $"{key} was lost");
        callers.Check(!_taken.IsEmpty, "no job was taken");
    }

    private async Task PushAsync()
    {
        try
        {
            var key = await store.PushAsync(Prefix, Value.FromText("job"));
            callers.Check(_pushed.TryAdd(key, true), $"two pushes got {key}");
        }
        catch (Exception e)
            when (e is OutcomeUnknownException || (e is InsufficientStorageException && callers.AllowsFullDisks))
        {
            // The job was not acknowledged, so it need not be taken.
        }
    }

    /// <returns>False if the queue is empty.</returns>
    private async Task<bool> TakeAsync()
    {
        try
        {
            if (await store.TakeAsync(new() { Prefix = Prefix }) is not { } job) return false;
            callers.Check(_taken.TryAdd(job.Key, true), $"{job.Key} was taken twice");
        }
        catch (TakeUnknownException e)
        {
            _possiblyTaken.Add(e.Entry.Key);
        }
        return true;
    }
}
