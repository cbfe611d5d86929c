using System.Buffers;
using System.Globalization;
using System.Text;
using OrleansKv.Backups;
using OrleansKv.Load;

namespace OrleansKv.Runner.Parts;

/// <summary>Keys with JSON documents: arrays of order lines, whose ids, numbers and words are random.</summary>
internal sealed record SizeData(int Keys, int ValueBytes)
{
    public const string Prefix = "key-";

    private static readonly string[] States = ["open", "paid", "packed", "shipped", "returned"];

    private static readonly string[] Words = [.. Enumerable.Range(0, 2000).Select(seed =>
        new Random(seed).GetString("aabcdeeefghiiklmnnooprrssttuvwy", 3 + (seed % 7)))];

    /// <summary>The prefix that comes closest to a tenth of the keys. A prefix covers a power of ten.</summary>
    public (string Prefix, int Keys) Tenth()
    {
        var freeDigits = Math.Max(0, (int)Math.Round(Math.Log10(Keys / 10.0)));
        return (Protocol.KeyName(0)[..^freeDigits], (int)Math.Pow(10, freeDigits));
    }

    /// <summary>All keys in a random order, which the seed decides.</summary>
    public IEnumerable<(string Key, byte[] Value)> Shuffled(int seed)
    {
        var (random, order) = (new Random(seed), Enumerable.Range(0, Keys).ToArray());
        random.Shuffle(order);
        return order.Select(key => (Protocol.KeyName(key), Document(random)));
    }

    /// <summary>
    /// Writes a backup whose keys are not sorted. Nodes that load it store them in that order, as if clients had
    /// written them, but many times faster.
    /// </summary>
    public async Task WriteSeedAsync(string path)
    {
        using var writer = new BackupWriter(path);
        var records = new ArrayBufferWriter<byte>();
        foreach (var part in Shuffled(seed: 1).Chunk(1000))
        {
            records.ResetWrittenCount();
            foreach (var (key, value) in part)
                BackupCodec.Write(
                    records, new BackupItem.Entry(Key.From(key), new(value, Value.Json), Revision: 1, ExpiresAt: 0));
            await writer.WriteAsync(records.WrittenMemory, default);
        }
        var now = DateTimeOffset.UtcNow;
        writer.Complete(new(Guid.NewGuid(), now, now, new(Keys, 1), default), replace: true);
    }

    public override string ToString() => $"{Keys:N0} keys of {ValueBytes:N0} bytes";

    private byte[] Document(Random random)
    {
        const int LongestLine = 140;
        var text = new StringBuilder("[", ValueBytes + LongestLine);
        while (text.Length + LongestLine < ValueBytes)
            text.Append(
                CultureInfo.InvariantCulture,
                $$"""{"id":"{{random.NextInt64():x16}}","name":"{{Word()}} {{Word()}}","count":{{random.Next(20)}},"""
                + $$""" "cents":{{random.Next(100_000)}},"state":"{{States[random.Next(States.Length)]}}"},""");
        for (text.Append('"'); text.Length < ValueBytes;) text.Append(Word()).Append(' ');
        text.Length = ValueBytes - 2;
        return Encoding.UTF8.GetBytes(text.Append("\"]").ToString());

        string Word() => Words[random.Next(Words.Length)];
    }
}
