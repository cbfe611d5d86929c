using Orleans.Concurrency;

namespace OrleansKv.Textbook;

/// <summary>One key, stored as persistent grain state.</summary>
public interface IKeyGrain : IGrainWithStringKey
{
    Task SetAsync(Immutable<byte[]> value);

    /// <summary>Returns the value in the grain's memory, without confirming it with the database.</summary>
    [ReadOnly]
    ValueTask<Immutable<byte[]?>> GetAsync();
}

/// <summary>One key, stored as transactional state. Persistent state cannot take part in a transaction.</summary>
public interface ITransactionalKeyGrain : IGrainWithStringKey
{
    [Transaction(TransactionOption.Join)]
    Task SetAsync(Immutable<byte[]> value);
}

/// <summary>Writes several keys in one Orleans transaction.</summary>
public interface IWriterGrain : IGrainWithIntegerKey
{
    [Transaction(TransactionOption.Create)]
    Task SetAllAsync(Immutable<string[]> keys, Immutable<byte[]> value);
}
