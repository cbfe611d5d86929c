using System.Text;

namespace OrleansKv.Runner.Parts;

/// <summary>Writes and reads fields of protocol buffers. etcd's messages have only numbers and bytes.</summary>
internal static class Protobuf
{
    private const int TypeBits = 3;
    private const int WithLength = 2;

    public static byte[] Field(int field, long number) => [.. Varint(field << TypeBits), .. Varint(number)];

    public static byte[] Field(int field, string text) => Field(field, Encoding.UTF8.GetBytes(text));

    public static byte[] Field(int field, byte[] content) =>
        [.. Varint((field << TypeBits) | WithLength), .. Varint(content.Length), .. content];

    /// <summary>Each occurrence of a field in a message.</summary>
    public static IEnumerable<(long Number, byte[] Content)> All(byte[] message, int field)
    {
        using var reader = new BinaryReader(new MemoryStream(message));
        while (reader.BaseStream.Position < message.Length)
        {
            var tag = reader.Read7BitEncodedInt();
            var number = reader.Read7BitEncodedInt64();
            var content = tag % (1 << TypeBits) == WithLength ? reader.ReadBytes((int)number) : [];
            if (tag >> TypeBits == field) yield return (number, content);
        }
    }

    public static (long Number, byte[] Content) One(byte[] message, int field) => All(message, field).First();

    private static IEnumerable<byte> Varint(long number)
    {
        for (; number >= 0x80; number >>= 7) yield return (byte)(number | 0x80);
        yield return (byte)number;
    }
}
