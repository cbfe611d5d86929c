using System.Runtime.InteropServices;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// Lets the gets of a busy key share reads (rule R126). A get never takes the result of a read that is under way, which
/// may be older than a write that its client has seen.
/// </summary>
/// <param name="read">Begins a read of the key for the gets that wait.</param>
internal sealed class SharedGets(Func<Key, Task<ProvenEntry?>> read)
{
    /// <summary>Up to so many gets of a key wait for no other.</summary>
    internal const int OwnReads = 4;

    /// <summary>The keys with reads under way, and the next read of each if gets wait for it. Also the lock.</summary>
    private readonly Dictionary<Key, (int Reads, TaskCompletionSource<ProvenEntry?>? Next)> _keys = [];

    /// <returns>The next read; null if the caller must read by itself, and then call <see cref="Leave"/>.</returns>
    public Task<ProvenEntry?>? Join(Key key)
    {
        lock (_keys)
        {
            ref var open = ref CollectionsMarshal.GetValueRefOrAddDefault(_keys, key, out _);
            if (open.Reads == OwnReads)
                return (open.Next ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            open.Reads++;
            return null;
        }
    }

    /// <summary>A read has ended. Its place goes to the gets that wait.</summary>
    public void Leave(Key key)
    {
        TaskCompletionSource<ProvenEntry?>? next;
        lock (_keys)
        {
            ref var open = ref CollectionsMarshal.GetValueRefOrNullRef(_keys, key);
            (next, open.Next) = (open.Next, null);
            if (next is null && --open.Reads == 0) _keys.Remove(key);
        }
        if (next is not null) _ = ReadForAsync(key, next);
    }

    private async Task ReadForAsync(Key key, TaskCompletionSource<ProvenEntry?> waiting)
    {
        try
        {
            waiting.SetResult(await read(key).OffScheduler());
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            waiting.SetException(e);
        }
        finally
        {
            Leave(key);
        }
    }
}
