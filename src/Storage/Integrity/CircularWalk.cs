namespace OrleansKv.Storage;

/// <summary>Visits each row of a column family once: from a start key to the end, and then those before it.</summary>
internal sealed class CircularWalk(RocksDatabase database, RocksDatabase.Family family, byte[] start) : IDisposable
{
    private bool _hasBegun;
    private bool _hasWrapped;
    private bool _hasEnded;

    /// <summary>The current row, after <see cref="MoveNext"/> has returned true.</summary>
    public RocksIterator Row { get; } = family.Rows();

    /// <exception cref="StoreException">The next row is damaged, or cannot be read.</exception>
    public bool MoveNext()
    {
        if (_hasEnded) return false;
        if (_hasBegun) Row.Next();
        else Row.Seek(start);
        _hasBegun = true;
        if (!_hasWrapped && IsPastLastRow())
        {
            _hasWrapped = true;
            Row.SeekToFirst();
        }
        _hasEnded = _hasWrapped && (IsPastLastRow() || Row.Key.SequenceCompareTo(start) >= 0);
        return !_hasEnded;
    }

    public void Dispose() => Row.Dispose();

    private bool IsPastLastRow()
    {
        if (Row.IsValid) return false;
        database.Check(Row);
        return true;
    }
}
