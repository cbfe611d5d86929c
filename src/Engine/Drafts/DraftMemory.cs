namespace OrleansKv.Engine;

/// <summary>
/// The share of <see cref="Admission.Drafts"/> that one edit holds until it is stored. The size of a request says
/// nothing about it: a short command can create a 1 MiB value, or parse a collection into ten times its size.
/// </summary>
internal sealed class DraftMemory(StoreEngine engine) : IDisposable
{
    private readonly ByteBudget _budget = engine.Admission.Drafts;
    private readonly long _began = engine.Time.GetTimestamp();
    private readonly Lock _gate = new();
    private long _used;
    private long _charged;
    private bool _hasEnded;

    /// <summary>Whether the last attempt ran out of memory. It has changed nothing.</summary>
    public bool IsRefused { get; private set; }

    /// <summary>Starts an attempt, whose working copies replace those of the last one.</summary>
    public void Begin()
    {
        lock (_gate) (_used, IsRefused) = (0, false);
    }

    /// <summary>Reserves memory. An edit that needs more than the whole budget gets it, and so runs alone.</summary>
    /// <exception cref="NoDraftMemoryException">There is no room.</exception>
    public void Take(long bytes)
    {
        lock (_gate)
        {
            _used += bytes;
            if (IsRefused = !TryCharge(_used)) throw new NoDraftMemoryException();
        }
    }

    /// <summary>Releases all but the memory of the values that are being stored.</summary>
    public void Keep(long bytes)
    {
        lock (_gate)
        {
            if (bytes >= _charged) return;
            _budget.Return(_charged - bytes);
            _charged = bytes;
        }
    }

    /// <summary>Waits until a refused attempt can be repeated with twice the memory that it had asked for.</summary>
    /// <returns>False if the edit has run out of time.</returns>
    public async ValueTask<bool> WaitForMoreAsync()
    {
        Keep(0);
        while (engine.Time.GetElapsedTime(_began) < EngineLimits.EditTimeout - EngineLimits.RoomTimeout)
            if (await engine.Admission.WaitForRoomAsync(TryDouble))
                return true;
        return false;

        bool TryDouble()
        {
            lock (_gate) return TryCharge(2 * _used);
        }
    }

    public void Dispose()
    {
        lock (_gate) _hasEnded = true; // a late attempt must not be charged, since nothing would release it
        Keep(0);
    }

    private bool TryCharge(long total)
    {
        var more = Math.Min(total, _budget.Limit) - _charged;
        if (more <= 0) return true;
        if (_hasEnded || !_budget.TryTake(more)) return false;
        _charged += more;
        return true;
    }
}

/// <summary>Aborts all edits of an attempt, because the node has no memory for their working copies.</summary>
internal sealed class NoDraftMemoryException : Exception;
