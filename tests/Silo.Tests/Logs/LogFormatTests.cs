using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Logging.Console;
using Microsoft.Extensions.Options;
using OrleansKv.Hosting.Options;

namespace OrleansKv.Silo.Tests.Logs;

/// <remarks>docs/configuration.md, Logging.</remarks>
public sealed class LogFormatTests
{
    private static readonly DateTimeOffset Noon = new(2026, 5, 4, 12, 0, 0, TimeSpan.FromHours(2));

    [Fact]
    public void Json_is_one_object_a_line_with_time_level_event_and_message()
    {
        foreach (var line in (string[])[Line(LogFormat.Json), NodeLogging.LastLine(Noon, "a\nb", LogFormat.Json)])
        {
            Assert.Single(line.TrimEnd().Split('\n'));
            var json = JsonElement.Parse(line);
            Assert.Matches(@"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$", json.GetProperty("Timestamp").GetString());
            Assert.Equal("Error", json.GetProperty("LogLevel").GetString());
            Assert.Equal(106, json.GetProperty("EventId").GetInt32());
            Assert.Equal("OrleansKv.Node", json.GetProperty("Category").GetString());
            Assert.Equal("a\nb", json.GetProperty("Message").GetString());
        }
    }

    [Fact]
    public void Systemd_is_a_priority_and_one_line()
    {
        Assert.Equal("<3>OrleansKv.Node[106] a b", Line(LogFormat.Systemd).TrimEnd());
        Assert.Equal("<3>OrleansKv.Node[106] a b", NodeLogging.LastLine(Noon, "a b", LogFormat.Systemd));
    }

    [Fact]
    public void Text_begins_with_the_time_in_utc()
    {
        const string rest = " fail: OrleansKv.Node[106] a b";
        Assert.Matches(@"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z" + rest.Replace("[", @"\["), Line(LogFormat.Text));
        Assert.Equal("2026-05-04T10:00:00.000Z" + rest, NodeLogging.LastLine(Noon, "a b", LogFormat.Text));
    }

    /// <summary>What the console logger writes for an error whose message has two lines.</summary>
    private static string Line(LogFormat format)
    {
        using var services = new ServiceCollection()
            .AddLogging(logging => NodeLogging.Configure(logging, LogLevel.Information, format)).BuildServiceProvider();
        var name = services.GetRequiredService<IOptions<ConsoleLoggerOptions>>().Value.FormatterName;
        var formatter = services.GetServices<ConsoleFormatter>().Single(one => one.Name == name);
        using var text = new StringWriter();
        formatter.Write(
            new LogEntry<string>(LogLevel.Error, "OrleansKv.Node", 106, "a\nb", null, (state, _) => state), null, text);
        return text.ToString();
    }
}
