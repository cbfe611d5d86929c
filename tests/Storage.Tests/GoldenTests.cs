using System.Text;
using OrleansKv.Consensus;
using OrleansKv.Storage;

namespace OrleansKv.Storage.Tests;

/// <summary>
/// The rows and the sync mark of a store, byte by byte. If one fails, this program cannot read the disks of older ones.
/// </summary>
/// <remarks>FORMAT.md.</remarks>
public sealed class GoldenTests : IDisposable
{
    private const string KeyHex = "046BC3A979";
    private const string BallotHex = "AC02020203";
    private const string TimeHex = "80D095FFBC31";
    private const string DiskHex = "00112233445566778899AABBCCDDEEFF";
    private const string OtherHex = "F0E1D2C3B4A5968778695A4B3C2D1E0F";
    private const string GoneHex = "04676F6E65";

    private static readonly NodeId A = NodeId.Parse("A");
    private static readonly NodeId B = NodeId.Parse("B");
    private static readonly Ballot Second = new(300, B, 2, 3);
    private static readonly Guid Disk = new(Convert.FromHexString(DiskHex));
    private static readonly Guid Other = new(Convert.FromHexString(OtherHex));

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_rows_of_a_store_have_these_bytes()
    {
        using var database = new RocksDatabase(_folder.Path, _folder.Database, Samples.Tiny, readOnly: false);
        using var writer = new StoreWriter(database);
        var before = CommittedState.Nothing with { Commits = 127, LastChange = 300, Count = 5, ErasedUpTo = 299 };
        writer.Start(new(Disk, A, new(300, [new(Other, 301), new(Disk, 0)])), before);
        var batch = BatchOfEverything();
        writer.Write(writer.Prepare(before, batch, _ => null, census: default));

        Assert.Equal(
            [
                "k\u00e9y: " + KeyHex + "AE02" + "01" + BallotHex + BallotHex + "01"
                    + "02" + "05" + TimeHex + "04" + "01" + "03612F62" + "03070809" + "00",
                "z: " + "017A" + "AF02" + "01" + BallotHex + "00" + "00",
            ],
            RowsOf(database.Registers, Encoding.UTF8.GetString));
        Assert.Equal(
            [
                "000000000000012E: " + KeyHex + BallotHex + TimeHex,
                "000000000000012F: " + "017A" + "00" + "00",
            ],
            RowsOf(database.Changes, Convert.ToHexString));
        Assert.Equal(
            [
                "configuration: " + OtherHex + "01" + "02" + "01" + DiskHex + "02" + OtherHex,
                "identity: " + DiskHex + "01" + "AC02" + "02" + OtherHex + "AD02" + DiskHex + "00",
                "last: " + "8001" + "AF02" + "07" + "AB02",
                "loss: " + GoneHex,
                "peer B: " + "02" + OtherHex + "AC02",
                "shares: " + "06000000" + "01" + BallotHex,
                "start B: " + "02" + OtherHex + "03" + DiskHex + "AC02",
                "state: " + "02" + BallotHex + "AC02",
            ],
            RowsOf(database.Meta, Encoding.UTF8.GetString));
    }

    [Fact]
    public void The_sync_mark_has_these_bytes()
    {
        using (var mark = SyncMark.Open(_folder.Path, Disk))
        {
            mark.Begin(300, 301);
            mark.Advance(301, 302);
            mark.RecordLoss("gone");
        }
        var bytes = File.ReadAllBytes(_folder.Mark);
        Assert.Equal(9216, bytes.Length);
        Assert.Equal(
            Sealed("4F4B564D" + "01000000" + DiskHex + "2D01000000000000" + "2E01000000000000"), At(0, 44));
        Assert.Equal(
            Sealed("4F4B564D" + "01000000" + DiskHex + "2C01000000000000" + "2D01000000000000"), At(4096, 44));
        Assert.Equal(
            Sealed("4F4B564C" + "01000000" + DiskHex + "04000000" + "676F6E65" + new string('0', 2 * 988)),
            At(8192, 1024));

        string At(int offset, int length) => Convert.ToHexString(bytes, offset, length);
    }

    private static StoreBatch BatchOfEverything()
    {
        var batch = new StoreBatch
        {
            State = new(2, new(Second, 300)) { Shares = new(NodeSet.Of([A, B]), [Second], default) },
            Configuration = new(Other, 1, [new(A, Disk), new(B, Other)]),
            Loss = "gone",
        };
        var entry = new Entry(2, 5, new(new byte[] { 7, 8, 9 }, "a/b"), 1_700_000_000_000, 4, []);
        batch.Rows.Add(Key.From("k\u00e9y"), new(Second, Second, entry));
        batch.Rows.Add(Key.From("z"), new(Second, Ballot.None, null));
        batch.Progress.Add(new(B, Other, 300));
        batch.Peers.Add(new(B, Other, 3, Disk, 300));
        return batch;
    }

    private delegate string Name(ReadOnlySpan<byte> key);

    /// <returns>For each row its key and the content of its envelope.</returns>
    private static List<string> RowsOf(RocksDatabase.Family family, Name name)
    {
        var all = new List<string>();
        using var rows = family.Rows();
        for (rows.SeekToFirst(); rows.IsValid; rows.Next())
        {
            var content = Convert.ToHexString(rows.Value[1..^4]);
            Assert.Equal(Sealed("01" + content), Convert.ToHexString(rows.Value));
            all.Add($"{name(rows.Key)}: {content}");
        }
        return all;
    }

    /// <summary>The bytes and their checksum.</summary>
    private static string Sealed(string hex) =>
        hex + Convert.ToHexString(BitConverter.GetBytes(Crc32C.Of(Convert.FromHexString(hex))));
}
