using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Peers;

public sealed class HelloTests
{
    private static readonly NodeId A = NodeId.Parse("A");
    private static readonly NodeId B = NodeId.Parse("B");

    public static IEnumerable<object?[]> Hellos => new TheoryData<Hello>(
        new Hello(A, Guid.NewGuid(), "A", false, null),
        new Hello(B, Guid.NewGuid(), "A,B,C", true, null, Guid.NewGuid()),
        new Hello(A, Guid.NewGuid(), "A,B", true, Configuration()),
        new Hello(A, Guid.NewGuid(), "A,B", true, Configuration())
        {
            Starts = StartHistory.First(Guid.NewGuid()).Next(Guid.NewGuid(), 7),
            IsLost = true,
            Seen = new(B, Guid.NewGuid(), 3, Guid.NewGuid(), 1000),
        });

    [Theory]
    [MemberData(nameof(Hellos))]
    internal void A_hello_survives_the_wire(Hello hello)
    {
        ArgumentNullException.ThrowIfNull(hello);
        Assert.Equal(hello, Hello.Decode(hello.Encode()));
    }

    [Fact]
    public void Any_flipped_bit_and_any_cut_is_noticed()
    {
        var bytes = new Hello(A, Guid.NewGuid(), "A,B", true, Configuration()).Encode();
        for (var bit = 0; bit < bytes.Length * 8; bit++)
        {
            var damaged = bytes.ToArray();
            damaged[bit / 8] ^= (byte)(1 << (bit % 8));
            Assert.Throws<CodecException>(() => Hello.Decode(damaged));
        }
        for (var length = 0; length < bytes.Length; length++)
            Assert.Throws<CodecException>(() => Hello.Decode(bytes.AsSpan(0, length)));
    }

    /// <summary>docs/upgrading.md: nodes of two formats refuse each other and say why.</summary>
    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    public void The_hello_of_an_older_and_of_a_newer_program_is_refused_by_its_version(int step)
    {
        var bytes = new Hello(A, Guid.NewGuid(), "A,B", true, Configuration()).Encode();
        var (own, theirs) = (bytes[0], (byte)(bytes[0] + step));
        bytes[0] = theirs;
        BitConverter.TryWriteBytes(bytes.AsSpan(^4..), Crc32C.Of(bytes.AsSpan(..^4)));
        var refused = Assert.Throws<CodecException>(() => Hello.Decode(bytes));
        Assert.Equal($"The other node uses protocol version {theirs}, and this one uses {own}.", refused.Message);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(27)]
    public void A_node_name_that_is_not_a_letter_is_refused(byte number)
    {
        var bytes = new Hello(new(number), Guid.NewGuid(), "A", false, null).Encode();
        Assert.Throws<CodecException>(() => Hello.Decode(bytes));
    }

    [Theory]
    [InlineData(19, "whether the node serves")]
    [InlineData(20, "whether a configuration follows")]
    public void A_flag_that_is_neither_0_nor_1_is_refused(int at, string what)
    {
        var bytes = new Hello(A, Guid.NewGuid(), "", true, Configuration()).Encode();
        Assert.Equal(1, bytes[at]);
        bytes[at] = 2;
        BitConverter.TryWriteBytes(bytes.AsSpan(^4..), Crc32C.Of(bytes.AsSpan(..^4)));
        var refused = Assert.Throws<CodecException>(() => Hello.Decode(bytes));
        Assert.True(refused.Message == "2 is not a flag.", what);
    }

    private static ClusterConfiguration Configuration() =>
        new(Guid.NewGuid(), 3, [new(A, Guid.NewGuid()), new(B, Guid.NewGuid())]);
}
