namespace OrleansKv.Engine;

/// <summary>The slot of a request, its share of the work in progress, and the bytes it holds.</summary>
/// <remarks>
/// Work may outlive a request whose client has hung up. It gets nothing more, because nothing would return it.
/// </remarks>
/// <param name="place">Null for a read.</param>
public sealed class Reservation(Admission admission, WorkLimit.Place? place) : IDisposable
{
    /// <summary>A body and the value made of it, or a value and the answer made of it.</summary>
    public const int Copies = 2;

    /// <summary>
    /// Marks a reservation that has ended. It is so far below zero that <see cref="_taken"/> stays negative, whatever
    /// is added later.
    /// </summary>
    private const long Ended = long.MinValue;

    private long _taken;
    private bool _isListing;

    public WorkLimit.Place? Place => place;

    /// <summary>Whether others may soon be refused because of what the request holds.</summary>
    public bool IsScarce => admission.IsScarce(_isListing);

    /// <summary>May be called more than once.</summary>
    public void Dispose()
    {
        var taken = Interlocked.Exchange(ref _taken, Ended);
        if (taken < 0) return;
        place?.Dispose();
        EndList();
        admission.Leave(taken);
    }

    /// <summary>A request that lists counts as one listing until it ends.</summary>
    internal bool TryList()
    {
        if (Volatile.Read(ref _isListing)) return true;
        if (!admission.TryList()) return false;
        if (Interlocked.Exchange(ref _isListing, true)) admission.EndList();
        if (Volatile.Read(ref _taken) >= 0) return true;
        EndList();
        return false;
    }

    /// <summary>Reserves bytes that cannot be refused.</summary>
    public void Take(long bytes)
    {
        admission.Take(Copies * bytes);
        _ = TryKeep(Copies * bytes);
    }

    public bool TryTake(long bytes) => admission.TryTake(Copies * bytes) && TryKeep(Copies * bytes);

    private bool TryKeep(long taken)
    {
        if (Interlocked.Add(ref _taken, taken) >= 0) return true;
        admission.Return(taken);
        return false;
    }

    private void EndList()
    {
        if (Interlocked.Exchange(ref _isListing, false)) admission.EndList();
    }
}
