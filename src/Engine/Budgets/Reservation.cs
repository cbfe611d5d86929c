namespace OrleansKv.Engine;

/// <summary>The slot of a request, its share of the work in progress, and the bytes it holds.</summary>
/// <param name="place">Null for a read.</param>
public sealed class Reservation(Admission admission, WorkLimit.Place? place) : IDisposable
{
    /// <summary>A body and the value made of it, or a value and the answer made of it.</summary>
    public const int Copies = 2;

    private long _taken;
    private bool _isListing;

    public WorkLimit.Place? Place => place;

    /// <summary>Whether others may soon be refused because of what the request holds.</summary>
    public bool IsScarce => admission.IsScarce(_isListing);

    public void Dispose()
    {
        place?.Dispose();
        if (_isListing) admission.EndList();
        admission.Leave(_taken);
    }

    /// <summary>A request that lists counts as one listing until it ends.</summary>
    internal bool TryList() => _isListing = _isListing || admission.TryList();

    /// <summary>For bytes that cannot be refused.</summary>
    public void Take(long bytes)
    {
        admission.Take(Copies * bytes);
        Interlocked.Add(ref _taken, Copies * bytes);
    }

    public bool TryTake(long bytes)
    {
        if (!admission.TryTake(Copies * bytes)) return false;
        Interlocked.Add(ref _taken, Copies * bytes);
        return true;
    }
}
