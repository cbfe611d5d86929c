using System.Buffers.Binary;
using OrleansKv.Storage;

namespace OrleansKv.Storage.Tests;

/// <summary>Damage of a manifest from which RocksDB would never return.</summary>
public sealed class ManifestTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    /// <summary>In a log of RocksDB, these types say that the record has the number of its log.</summary>
    [Theory]
    [InlineData(5)]
    [InlineData(6)]
    [InlineData(7)]
    [InlineData(8)]
    [InlineData(11)]
    [InlineData(131)]
    public async Task A_record_of_a_recycled_log_is_reported_as_damage(byte type)
    {
        using (var store = RocksStore.Open(_folder.Path, Samples.A)) store.PutAll(Samples.Keys(10), 1, "x");
        var manifest = Directory.GetFiles(_folder.Database, "MANIFEST-*").Single();
        var bytes = File.ReadAllBytes(manifest);
        var last = 0;
        for (var at = 0; at + 7 < bytes.Length; at += 7 + BinaryPrimitives.ReadUInt16LittleEndian(bytes.AsSpan(at + 4)))
            last = at;
        bytes[last + 6] = type;
        File.WriteAllBytes(manifest, bytes);
        Action[] reads =
            [() => RocksStore.Open(_folder.Path, Samples.A).Dispose(), () => StoreSalvage.Open(_folder.Path).Dispose()];
        foreach (var read in reads)
        {
            var damage = await Assert.ThrowsAsync<StoreException>(() => Task.Run(read).Soon());
            Assert.True(damage.IsDamage, damage.ToString());
            Assert.Contains($"{Path.GetFileName(manifest)} has an unknown record at {last}", damage.Message);
        }
    }
}
