namespace OrleansKv.Storage.Tests;

public sealed class LibraryTests
{
    private const string Missing = ": cannot open shared object file: No such file or directory";
    private const string Tried = $"Unable to load shared library 'rocksdb':\n/app/rocksdb.so{Missing}\n";

    [Theory]
    [InlineData(Tried, "(its library was not found)")]
    [InlineData(Tried + "libc.so.6: version `GLIBC_2.34' not found (required by librocksdb.so)\n", "GLIBC_2.34")]
    [InlineData(Tried + "libstdc++.so.6" + Missing, "libstdc++")]
    [InlineData("Unable to load DLL 'rocksdb' or one of its dependencies. (0x8007007E)", "0x8007007E")]
    public void A_library_that_cannot_be_loaded_is_reported_in_one_line(string failure, string reason)
    {
        var message = StoreErrors.NoLibrary("linux-x64", failure).Message;
        Assert.Contains(reason, message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', message);
    }
}
