using System.Buffers;
using System.Text;
using System.Text.RegularExpressions;
using OrleansKv.Api.Http;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Tests;

/// <summary>Requests, patterns and stored collections, by seed.</summary>
public sealed class ParserTests
{
    private const int Longest = 40;

    [Fact]
    public void Requests_are_read_as_they_were_sent_however_the_bytes_are_cut()
    {
        foreach (var seed in Fuzz.Seeds(300))
        {
            var random = new Random(seed);
            var requests = Many(random, 6, () => Many(random, 4, () => Text(random, "ab \r\n*$'\"\\\0\xff", 50)));
            var isInline = requests.Select(_ => random.Next(3) == 0).ToArray();
            var sent = string.Concat(requests.Select((words, i) => isInline[i]
                ? string.Join("  ", words.Select(Quoted)) + (random.Next(2) == 0 ? "\n" : "\r\n\r\n")
                : RespClient.Frame(words)));
            Assert.Equal(
                requests.Select((words, i) =>
                    isInline[i] || words.All(word => word.Length <= Longest) ? string.Join('|', words) : "refused"),
                Read(sent, () => random.Next(1, 30)));
        }
    }

    [Fact]
    public void Any_bytes_give_the_same_requests_or_the_same_error_however_they_are_cut()
    {
        string[] pieces =
            ["*1\r\n", "*2\r\n", "*-1\r\n", "$1\r\n", "$0\r\n", "$50\r\n", "a", "\r\n", "\n", "\"", "*", "9"];
        foreach (var seed in Fuzz.Seeds(2000))
        {
            var random = new Random(seed);
            var sent = string.Concat(Many(random, 12, () => pieces[random.Next(pieces.Length)]));
            Assert.Equal(Read(sent, () => sent.Length), Read(sent, () => random.Next(1, 4)));
        }
    }

    [Fact]
    public void Lengths_that_are_only_claimed_take_no_memory()
    {
        var parser = new RespParser(Limits.ValueBytes, 8 * Limits.ValueBytes);
        var input = new ReadOnlySequence<byte>("*2147483647\r\n$1048576\r\nab"u8.ToArray());
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.False(parser.TryRead(ref input, out _));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 10_000);
    }

    [Fact]
    public void A_pattern_matches_what_its_regular_expression_matches_and_only_texts_with_its_prefix()
    {
        (string Glob, string Regex)[] parts =
        [
            ("*", ".*"), ("?", "."), ("a", "a"), ("b", "b"), ("\\*", "\\*"), ("[b-a]", "[ab]"), ("[^\\]a]", "[^\\]a]"),
        ];
        foreach (var seed in Fuzz.Seeds(2000))
        {
            var random = new Random(seed);
            var (chosen, text) = (Many(random, 5, () => parts[random.Next(parts.Length)]), Text(random, "ab*]", 6));
            var pattern = new GlobPattern(Encoding.ASCII.GetBytes(string.Concat(chosen.Select(part => part.Glob))));
            var isMatch = Regex.IsMatch(text, $"^{string.Concat(chosen.Select(part => part.Regex))}$");
            Assert.True(isMatch == pattern.Matches(text), $"seed {seed}");
            if (isMatch) Assert.StartsWith(pattern.Prefix, text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_stored_list_has_the_bytes_that_were_pushed()
    {
        string[] pieces = ["base64:", "YQ==", "\"", "\\", "\n", "\0", "\x7f", "\xff", "\xc3\xab", "\xf0\x9f\x98\x80"];
        foreach (var seed in Fuzz.Seeds(500))
        {
            var random = new Random(seed);
            var elements = Many(random, 4, () =>
                Encoding.Latin1.GetBytes(string.Concat(Many(random, 3, () => pieces[random.Next(pieces.Length)]))));
            var stored = CollectionJson.Write(elements.Select(CollectionJson.Spell).ToList()).Bytes;
            Assert.Equal(elements, CollectionJson.ReadList(new(stored, "")).Select(CollectionJson.BytesOf));
        }
    }

    private static T[] Many<T>(Random random, int most, Func<T> one) =>
        [.. Enumerable.Range(0, random.Next(1, most + 1)).Select(_ => one())];

    private static string Text(Random random, string characters, int longest) =>
        random.GetString(characters, random.Next(longest + 1));

    private static string Quoted(string word) =>
        $"\"{string.Concat(word.Select(one => char.IsAsciiLetter(one) ? $"{one}" : $"\\x{(int)one:x2}"))}\"";

    /// <summary>Each piece that arrives is a segment of its own, as in a pipe.</summary>
    private static List<string> Read(string sent, Func<int> nextLength)
    {
        var (parser, read) = (new RespParser(Longest, 1000), new List<string>());
        var last = new Segment(default, 0);
        var input = new ReadOnlySequence<byte>(last, 0, last, 0);
        try
        {
            for (ReadOnlyMemory<byte> rest = Encoding.Latin1.GetBytes(sent); !rest.IsEmpty;)
            {
                last = last.Append(rest[..Math.Min(rest.Length, nextLength())]);
                rest = rest[last.Memory.Length..];
                input = new((Segment)input.Start.GetObject()!, input.Start.GetInteger(), last, last.Memory.Length);
                while (parser.TryRead(ref input, out var request))
                    read.Add(request.Refusal is null
                        ? string.Join('|', request.Arguments.Select(one => Encoding.Latin1.GetString(one)))
                        : "refused");
            }
        }
        catch (RespException e)
        {
            read.Add(e.Message);
        }
        return read;
    }

    private sealed class Segment : ReadOnlySequenceSegment<byte>
    {
        public Segment(ReadOnlyMemory<byte> bytes, long index) => (Memory, RunningIndex) = (bytes, index);

        public Segment Append(ReadOnlyMemory<byte> bytes) =>
            (Segment)(Next = new Segment(bytes, RunningIndex + Memory.Length));
    }
}
