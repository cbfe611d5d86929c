using System.Runtime.CompilerServices;

namespace OrleansKv.Storage.Tests;

/// <summary>Gives tests the log of a store.</summary>
internal static class StoreLog
{
    extension(RocksStore store)
    {
        public CommitLog Log => LogOf(store);
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_log")]
    private static extern ref CommitLog LogOf(RocksStore store);
}
