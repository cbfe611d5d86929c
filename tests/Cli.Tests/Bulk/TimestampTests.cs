using System.Globalization;
using System.Text;
using OrleansKv.Cli.Store;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Bulk;

/// <summary>docs/cli.md, Import and export: "expiresAt" as other programs write times.</summary>
public class TimestampTests
{
    [Theory]
    [InlineData("2030-01-31T12:00:00Z")]
    [InlineData("2030-01-31t12:00:00z")]
    [InlineData("2030-01-31 12:00:00Z")]
    [InlineData("2030-01-31T12:00Z")]
    [InlineData("2030-01-31T12:00:00.000000000Z")]
    [InlineData("2030-01-31T12:00:00,000Z")]
    [InlineData("2030-01-31T12:00:00+0000")]
    [InlineData("2030-01-31T12:00:00+00")]
    [InlineData("2030-01-31T13:00+1:00")]
    [InlineData("2030-01-31T17:30:00+0530")]
    [InlineData("2030-01-31 07:00:00-05")]
    [InlineData("2030-01-31 13:00:00 +0100")]
    [InlineData("2030-01-31 12:00:00 UTC")]
    [InlineData("2030-01-31 13:00:00 +0100 CET")]
    [InlineData("2030-01-31T13:00+01:00[Europe/Paris]")]
    public void A_time_may_be_written_as_programs_write_it(string text) => Assert.Equal(
        DateTimeOffset.Parse("2030-01-31T12:00:00Z", CultureInfo.InvariantCulture),
        TimeArguments.ParseTime(text).Exact);

    [Fact]
    public void Any_time_is_read_back_and_a_damaged_one_never_throws()
    {
        var random = new Random(1);
        for (var round = 0; round < 2000; round++)
        {
            var time = DateTimeOffset.UnixEpoch.AddTicks(random.NextInt64(1L << 60))
                .ToOffset(TimeSpan.FromMinutes(random.Next(-840, 841)));
            var text = $"{time:O}".ToCharArray();
            Assert.Equal(time, Timestamp.Parse(new(text)));
            text[random.Next(text.Length)] = "x\u0663\uFF11"[random.Next(3)];
            Assert.Null(Timestamp.Parse(new(text)));
        }
    }

    [Theory]
    [InlineData("2030-01-31T12:00:00")]
    [InlineData("2030-01-31")]
    [InlineData("2030-01-31 13:00:00 CET")]
    [InlineData("2030-02-31T12:00:00Z")]
    [InlineData("2030-01-31T25:00:00Z")]
    [InlineData("2030-01-31T12:00:00+25:00")]
    [InlineData("31.01.2030 12:00:00Z")]
    [InlineData("1896091200")]
    public void A_time_without_a_zone_or_that_does_not_exist_is_rejected(string text) =>
        Assert.Null(Timestamp.Parse(text));

    [Theory]
    [InlineData("9999-12-31T23:59:59.9999999Z")]
    [InlineData("9999-12-31T23:59:59-12:00")]
    [InlineData("9999-12-31 00:00:00+00")]
    [InlineData("9999-12-31T23:59:59.9999999")]
    [InlineData("9999-12-31")]
    public async Task The_year_9999_is_never(string text)
    {
        await using var cluster = await ApiCluster.StartAsync();
        var terminal = cluster.Terminal();
        terminal.RawInput = LineWith(text);
        Assert.True(await terminal.RunAsync("import", "-") == 0, $"{terminal.Error}");
        Assert.Null(Assert.Single(await cluster.ListAsync()).Entry.ExpiresAt);
    }

    /// <summary>It was later by the time that the request took.</summary>
    [Fact]
    public async Task An_imported_expiry_is_that_of_the_file()
    {
        var at = DateTimeOffset.FromUnixTimeMilliseconds(DateTimeOffset.UtcNow.AddHours(1).ToUnixTimeMilliseconds());
        await using var cluster = await ApiCluster.StartAsync();
        var terminal = cluster.Terminal();
        terminal.RawInput = LineWith($"{at:O}");
        Assert.Equal(0, await terminal.RunAsync("import", "-"));
        Assert.Equal(at, Assert.Single(await cluster.ListAsync()).Entry.ExpiresAt);
    }

    private static byte[] LineWith(string expiry) =>
        Encoding.UTF8.GetBytes($"{{\"key\":\"k\",\"value\":1,\"expiresAt\":\"{expiry}\"}}");
}
