using OrleansKv.Consensus;
using OrleansKv.Replication.Quorums;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Deletion;

/// <summary>
/// Erases the rows of older clear epochs, which can no longer be read, on this replica alone (rule R29). Walks over
/// all rows once after each clear, and once after a start.
/// </summary>
internal sealed class ClearedRowEraser(IAcceptorStore store, ReplicaSet replicas, ITermSource terms)
{
    private const int Page = 1000;

    private long _epoch = ReplicaState.Initial.Epoch;
    private long _walked;
    private long _done = ReplicaState.Initial.Epoch;

    /// <summary>All rows of clear epochs before the current one are erased.</summary>
    public bool IsDone => Volatile.Read(ref _done) == terms.Epoch;

    /// <summary>Whether the last page had rows to erase.</summary>
    public bool IsErasing { get; private set; }

    /// <summary>Erases the cleared rows among the next page of changes.</summary>
    /// <returns>True if there may be more.</returns>
    public async Task<bool> WalkAsync()
    {
        var epoch = terms.Epoch;
        var rows = store.Count;
        IsErasing = false;
        if (epoch != _epoch)
        {
            _epoch = epoch;
            _walked = 0;
        }
        if (IsDone) return false;
        var page = store.Changes(_walked, Page);
        var erased = await Task.WhenAll(page.Select(changed => EraseAsync(changed.Key, epoch)));
        IsErasing = store.Count < rows;
        if (erased.Contains(false)) return false; // the same page again after a pause
        if (page.Count == Page)
        {
            _walked = page[^1].Change;
            return true;
        }
        // The walk is done only at the very last change, because a prepare stores an old entry again under a newer
        // change number.
        Volatile.Write(ref _done, epoch);
        return false;
    }

    /// <summary>Erases the key's row at this replica if its entry is from before the last clear.</summary>
    /// <returns>False if the erasure must be tried again.</returns>
    private async Task<bool> EraseAsync(Key key, long epoch)
    {
        if (store.IsKnownToHaveValue(key)) return true;
        if (store.Read(key) is not { Entry: { } entry } row) return true;

        // Only a cleared entry may be erased without asking the other voters. A current tombstone may still hide an
        // older value at one of them (rules R28 and R29).
        var isCleared = entry.Epoch < ClearEpochs.Of(key, epoch);
        if (!isCleared) return true;
        var reply = await replicas.Links[0].AskAsync(new Request.Erase(key, epoch, row.Accepted), replicas);
        return reply is Reply.Acceptance;
    }
}
