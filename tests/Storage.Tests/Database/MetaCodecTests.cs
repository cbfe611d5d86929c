using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;
using OrleansKv.Storage;

namespace OrleansKv.Storage.Tests;

/// <remarks>src/Storage/FORMAT.md, Meta.</remarks>
public sealed class MetaCodecTests
{
    private static readonly Guid Disk = Guid.Parse("7b9a3a52-6b0e-4c56-8c3b-0d7f3a6c1e11");

    private delegate void Read(ref ByteReader from);

    [Theory]
    [InlineData(0)]
    [InlineData(27)]
    public void A_node_name_that_is_not_a_letter_is_refused(byte number)
    {
        var node = new NodeId(number);
        AssertRefused(number, to => MetaCodec.Write(to, StoreIdentity.New(Disk, node, Disk)),
            (ref ByteReader from) => MetaCodec.ReadIdentity(ref from));
        AssertRefused(number, to => MetaCodec.Write(to, new PeerProgress(node, Disk, 1)),
            (ref ByteReader from) => MetaCodec.ReadProgress(ref from));
        AssertRefused(number, to => ConfigurationCodec.Write(to, new(Disk, 1, [new Voter(node, Disk)])),
            (ref ByteReader from) => ConfigurationCodec.Read(ref from));
    }

    [Fact]
    public void A_configuration_says_more_only_if_a_disk_was_replaced()
    {
        var (a, b) = (NodeId.Parse("A"), NodeId.Parse("B"));
        var first = new ClusterConfiguration(Disk, 1, [new(a, Disk), new(b, Disk)]);
        var joining = first.Begin(first.Current, new Dictionary<NodeId, Guid> { [b] = Guid.NewGuid() });
        var ofRelease = joining with { Voters = [new(a, Disk), new(b, Guid.Empty)], IsLegacyReplacement = true };
        Assert.Equal(16 + 1 + 1 + (2 * 17), Written(first).Length);
        Assert.Equal(2, Written(first)[17]);
        Assert.Equal((0x82, 2), (Written(joining)[17], Written(joining)[18 + (2 * 18)]));
        Assert.Equal((0x81, 1), (Written(ofRelease)[17], Written(ofRelease)[18 + 18]));
        foreach (var configuration in new[] { first, joining, ofRelease, joining.Finish(), ofRelease.Cancel() })
        {
            var from = new ByteReader(Written(configuration));
            Assert.Equal(configuration, ConfigurationCodec.Read(ref from));
            from.ExpectEnd();
        }

        static byte[] Written(ClusterConfiguration configuration)
        {
            var to = new ByteWriter();
            ConfigurationCodec.Write(to, configuration);
            return to.ToArray();
        }
    }

    /// <remarks>FORMAT.md, Example: a record.</remarks>
    [Fact]
    public void An_identity_has_the_bytes_of_the_example()
    {
        byte[] a1 = [.. Enumerable.Repeat((byte)0xA1, 16)], b2 = [.. Enumerable.Repeat((byte)0xB2, 16)];
        var to = new ByteWriter();
        RecordEnvelope.Begin(to);
        MetaCodec.Write(to, StoreIdentity.New(new(a1), NodeId.Parse("A"), new(b2)));
        byte[] example = [1, .. a1, 1, 1, 1, .. b2, 0, 0xEF, 0x62, 0x98, 0xB9];
        Assert.Equal(example, RecordEnvelope.End(to));
    }

    [Fact]
    public void An_identity_without_starts_is_read_as_written_before_format_3()
    {
        var to = new ByteWriter();
        to.Guid(Disk);
        to.Node(NodeId.Parse("A"));
        to.Number(7);
        var from = new ByteReader(to.Written);
        var identity = MetaCodec.ReadIdentity(ref from);
        var next = identity.Next(Disk, 3);
        Assert.Equal((7, 8, 1), (identity.Boot, next.Boot, next.Starts.Newest.Length));
    }

    private static void AssertRefused(byte number, Action<ByteWriter> write, Read read)
    {
        var to = new ByteWriter();
        write(to);
        var refused = Assert.Throws<CodecException>(() =>
        {
            var from = new ByteReader(to.Written);
            read(ref from);
        });
        Assert.Equal($"{number} is not a node.", refused.Message);
    }
}
