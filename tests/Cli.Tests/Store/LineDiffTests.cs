using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Tests.Store;

public sealed class LineDiffTests
{
    /// <summary>Repeated lines are all part of the search; the last case needs several searches.</summary>
    [Theory, InlineData(2200, 2200, 2197), InlineData(20_000, 7, 19_000), InlineData(15_000, 500, 10)]
    public void A_long_text_shows_only_its_changed_lines(int length, int distinct, int every)
    {
        string[] before = [.. Enumerable.Range(0, length).Select(i => $"{i % distinct}")];
        string[] after = [.. before.Select((line, i) => i % every == 1 ? $"{(i + 3) % distinct}" : line)];
        var changed = before.Zip(after).Count(pair => pair.First != pair.Second);
        var lines = LineDiff.Of(before, after);
        Assert.Equal((changed, changed), (lines.Count(line => line[0] == '-'), lines.Count(line => line[0] == '+')));
    }

    [Fact]
    public void Carriage_returns_and_empty_lines_count()
    {
        Assert.Equal(["-a\r", "+a"], LineDiff.Of(["a\r"], ["a"]));
        Assert.Equal(["+"], LineDiff.Of([], [""]));
    }

    [Fact]
    public void A_difference_is_the_shortest_one()
    {
        var random = new Random(1);
        for (var round = 0; round < 500; round++)
        {
            var (before, after) = (Text(), Text());
            Assert.Equal(Distance(before, after), LineDiff.Of(before, after).Count(line => line[0] is '-' or '+'));
        }

        string[] Text() => random.GetItems(["a", "b", "c"], random.Next(8));

        static int Distance(string[] a, string[] b) => a is [] || b is [] ? a.Length + b.Length
            : a[0] == b[0] ? Distance(a[1..], b[1..])
            : 1 + Math.Min(Distance(a[1..], b), Distance(a, b[1..]));
    }
}
