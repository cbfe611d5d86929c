namespace OrleansKv.Storage.Tests;

public sealed class RocksNativeTests
{
    [Theory]
    [InlineData("linux-musl-x64", true), InlineData("alpine.3.22-x64", true), InlineData("alpine.3.23-arm64", true)]
    [InlineData("linux-x64", false), InlineData("ubuntu.24.04-x64", false), InlineData("osx-arm64", false)]
    public void The_library_is_chosen_for_the_C_library_of_the_runtime(string runtime, bool isMusl) =>
        Assert.Equal(isMusl, RocksNative.IsMusl(runtime));
}
