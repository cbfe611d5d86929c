using OrleansKv.Hosting.Options;

namespace OrleansKv.Hosting.Tests;

public sealed class DiskOptionsTests
{
    /// <summary>All in MiB.</summary>
    [Theory]
    [InlineData(null, 96, 16)]
    [InlineData(null, 1536, 192)]
    [InlineData(null, 65_536, 1024)]
    [InlineData(4096, 65_536, 4096)]
    public void The_caches_follow_the_memory_unless_their_size_is_given(int? given, long memory, long caches) =>
        Assert.Equal(caches << 20, new DiskOptions(CacheMiB: given).CacheBytesWith(memory << 20));
}
