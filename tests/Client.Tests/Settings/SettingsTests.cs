using System.Text;
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Primitives;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests.Settings;

/// <summary>Watches deliver only what a test feeds them. docs/integrations.md, Settings.</summary>
public sealed class SettingsTests : IAsyncLifetime
{
    private static readonly string Synced = Event("synced");

    private readonly NotedLog _log = new();
    private readonly FakeTimeProvider _time = new();
    private KvCluster _cluster = null!;
    private HttpKeyValueClient _store = null!;

    public async Task InitializeAsync() => _store = (_cluster = await KvCluster.StartAsync()).Client(logger: _log);

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_prefix_may_end_with_a_star()
    {
        await _store.SetStringAsync("config/Name", "shop");
        using var settings = (ConfigurationRoot)new ConfigurationBuilder().AddOrleansKv(_store, "config/*").Build();
        Assert.Equal("shop", settings["Name"]);
    }

    [Fact]
    public async Task The_deeper_key_wins_in_any_case_and_a_tie_is_logged()
    {
        await _store.SetAsync("config/", new { logging = new { level = "Error", color = "red" } });
        await _store.SetAsync("config/logging", new { level = "Warning", color = "blue" });
        await _store.SetStringAsync("config/Logging/Level", "Debug");
        await _store.SetAsync("config/a", new { b = 1 });
        await _store.SetStringAsync("config/A:B", "2");
        await _store.SetStringAsync("config/Name", "upper");
        await _store.SetStringAsync("config/name", "lower");
        using var settings = Build();
        settings.Reload();
        Assert.Equal("A:B=2 LOGGING:COLOR=blue LOGGING:LEVEL=Debug NAME=lower", Show(settings));
        Assert.Equal(
            "Warning: The keys 'config/name' and 'config/Name' both set 'name'; the first is used.",
            Assert.Single(_log.Lines));
    }

    [Fact]
    public async Task A_prefix_ends_at_a_separator()
    {
        await _store.SetAsync("shop", new { Own = 0 });
        foreach (var key in new[] { "shop/A", "shop:B", "shopAdmin/C", "shop-eu/D", "shop__E" })
            await _store.SetStringAsync(key, "1");
        (string Prefix, string Expected)[] cases =
        [
            ("shop", "A=1 B=1 OWN=0"), ("shop/", "A=1"), ("shop:", "B=1"), ("shop-", "EU:D=1"), ("shop__", "E=1"),
            ("", "SHOP-EU:D=1 SHOP:A=1 SHOP:B=1 SHOP:OWN=0 SHOPADMIN:C=1 SHOP__E=1"),
        ];
        foreach (var (prefix, expected) in cases)
        {
            using var settings = Build(prefix);
            Assert.Equal(expected, Show(settings));
        }
    }

    [Fact]
    public async Task Text_stays_text_and_a_document_in_it_also_adds_its_members()
    {
        await _store.SetStringAsync("config/", "");
        await _store.SetStringAsync("config/Format", "{0:N2}");
        await _store.SetStringAsync("config/Shop", """{"Hosts": ["a", "b",], /* none */ "Tags": []}""");
        await _store.SetStringAsync("config/Sizes", "[1, 2]");
        await _store.SetAsync("config/On", true);
        using var settings = Build();
        Assert.Equal(("{0:N2}", "[1, 2]", "true"), (settings["Format"], settings["Sizes"], settings["On"]));
        var bound = settings.Get<Bound>()!;
        Assert.Equal(["a", "b"], bound.Shop!.Hosts!);
        Assert.Empty(bound.Shop.Tags!);
        Assert.Equal([1, 2], bound.Sizes!);
        Assert.Empty(_log.Lines);
    }

    [Fact]
    public async Task Text_is_read_in_its_encoding_and_never_guessed()
    {
        (string Hex, string Type, string? Expected, string? Logged)[] cases =
        [
            ("EFBBBF70C3A4", Value.PlainText, "pä", null),
            ("FFFE7000E400", Value.Binary, "pä", null),
            ("FEFF007000E4", Value.Binary, "pä", null),
            ("70006100", Value.PlainText, null, "Error"),
            ("007000E4", "text/plain; charset=utf-16", "pä", null),
            ("7000E400", "text/plain; charset=utf-16", "pä", null),
            ("1F044F04", "text/plain; charset=UTF-16LE", "Пя", null),
            ("70E4", "text/plain; charset=\"ISO-8859-1\"", "pä", null),
            ("70C3A4", "text/plain; charset=ISO-8859-1", "pä", null),
            ("CFFF", "text/plain; charset=windows-1251", "Пя", null),
            ("70E480", Value.Binary, null, "Error"),
            ("70E4", Value.PlainText, null, "Error"),
            ("C3A4E4", "text/plain; charset=unknown", null, "Error"),
            ("FFFE3DD8", Value.Binary, null, "Error"),
            ("89504E470D0A1A0A0000", "image/png", null, "Error"),
        ];
        foreach (var (i, (hex, type, _, _)) in cases.Index())
            await _store.TrySetAsync($"config/{i}", new(Convert.FromHexString(hex), type));
        using var settings = Build();
        Assert.Equal(
            cases.Select(c => (c.Expected, c.Logged)),
            cases.Select((_, i) => (
                settings[$"{i}"], _log.Lines.SingleOrDefault(line => line.Contains($"'config/{i}'"))?.Split(':')[0])));
    }

    [Fact]
    public async Task A_malformed_file_fails_the_start_and_later_leaves_the_last_settings()
    {
        await _store.TrySetAsync("config/", new(Encoding.Latin1.GetBytes("{\n\"A\": \"ä\"}"), Value.Binary));
        Assert.Matches("line 2 is not UTF-8.*iconv", Assert.Throws<FormatException>(() => Build()).Message);
        await _store.SetStringAsync("config/", """{"A": "ä"}""");
        using var settings = Build();
        await _store.SetStringAsync("config/", "{\n\"A\": secret}");
        settings.Reload();
        Assert.Equal("A=ä", Show(settings));
        await LoggedAsync("Error: The settings ignore the value of the key 'config/': it is not valid JSON, at line 2");
        Assert.Contains("'config/'", Assert.Throws<FormatException>(() => Build()).Message);
        Build(optional: true).Dispose();
        await _store.SetStringAsync("config/", "A: secret");
        Build().Dispose();
        await LoggedAsync("must be a JSON object");
        Assert.DoesNotContain(_log.Lines, line => line.Contains("secret"));
    }

    [Fact]
    public async Task A_reload_reads_and_keeps_the_last_settings_if_it_cannot()
    {
        await _store.SetStringAsync("config/A", "1");
        using var settings = Build();
        await _store.SetStringAsync("config/B", "2");
        await _store.DeleteAsync("config/A");
        settings.Reload();
        Assert.Equal("B=2", Show(settings));
        _cluster.A.Fault = Faults.Answer(403);
        settings.Reload();
        Assert.Equal("B=2", Show(settings));
        await LoggedAsync("Error: The settings under 'config/' are not being updated");
    }

    [Fact]
    public async Task Settings_follow_the_store_and_never_show_a_part_of_a_snapshot()
    {
        var events = FeedWatch();
        using var settings = Build();
        var seen = Channel.CreateUnbounded<string>();
        using var listening = ChangeToken.OnChange(settings.GetReloadToken, () =>
        {
            seen.Writer.TryWrite(Show(settings));
            throw new InvalidOperationException("A listener may throw.");
        });
        (string Events, string Expected)[] steps =
        [
            (Put("A", 1) + Put("B", 1) + Synced + Event("resync") + Put("A", 2), "A=1 B=1"),
            (Put("C", 1) + Synced, "A=2 C=1"),
            (Put("A", 3), "A=3 C=1"),
            (Event("delete", """{"key":"config/A","revision":2}"""), "C=1"),
            (Event("clear", """{"epoch":1}"""), ""),
        ];
        foreach (var (sent, expected) in steps)
        {
            events.TryWrite(sent);
            await PassUntilAsync("the settings change", () => seen.Reader.Count > 0);
            Assert.Equal(expected, await seen.Reader.ReadAsync());
        }
        await LoggedAsync("Error: A change listener threw an exception for the new settings");
    }

    [Fact]
    public async Task A_burst_of_changes_is_one_reload()
    {
        var (events, reloads) = (FeedWatch(), 0);
        using var settings = Build();
        using var listening = ChangeToken.OnChange(settings.GetReloadToken, () => Interlocked.Increment(ref reloads));
        var burst = string.Concat(Enumerable.Range(0, 3000).Select(i => Put($"K{i}", i)));
        events.TryWrite(Synced + burst + Put("", 0));
        await LoggedAsync("must be a JSON object"); // the last event has arrived
        await PassUntilAsync("the settings change", () => Volatile.Read(ref reloads) > 0);
        Assert.Equal((1, 3000), (reloads, settings.GetChildren().Count()));
    }

    [Fact]
    public async Task Changes_that_never_pause_are_still_published()
    {
        var events = FeedWatch();
        using var settings = Build();
        events.TryWrite(Synced);
        for (var i = 1; settings["A"] is null; i++)
        {
            Assert.True(i < 1000, "Nothing is published.");
            events.TryWrite(Put("A", i) + Put("", i));
            await Poll.UntilAsync("the change arrives", () => _log.Lines.Count == i);
            _time.Advance(TimeSpan.FromMilliseconds(200));
        }
    }

    [Fact]
    public async Task A_refused_watch_is_logged_once_and_so_is_its_return()
    {
        _cluster.A.Fault = new EventScript()
            .Then(Synced).ThenStatus(401).ThenStatus(401).ThenSilence(Put("A", 1) + Synced).AnswerAsync;
        using var settings = Build();
        await PassUntilAsync("the setting arrives", () => settings["A"] == "1");
        Assert.Collection(
            _log.Lines.Where(line => line.Contains("The settings")),
            line => Assert.Matches("^Warning: .* have lost their connection", line),
            line => Assert.Matches("^Error: .* are not being updated: .*401", line),
            line => Assert.Matches("^Information: .* are being updated again", line));
    }

    [Fact]
    public async Task Only_optional_settings_start_without_the_store_and_they_arrive_later()
    {
        _store = _cluster.Client(o => o.Retry.Deadline = TimeSpan.FromMilliseconds(100), _log, new PatientTime());
        _cluster.A.Fault = Faults.Answer(503);
        Assert.Throws<StoreUnavailableException>(() => Build());
        using var settings = Build(optional: true);
        await LoggedAsync("are not being updated");
        FeedWatch().TryWrite(Put("A", 1) + Synced);
        await PassUntilAsync("the setting arrives", () => settings["A"] == "1");
    }

    [Theory]
    [InlineData("web")]
    [InlineData("callbacks")]
    [InlineData("chained")]
    public async Task The_log_of_the_host_gets_what_happened_before_and_after_it_was_built(string builder)
    {
        var (store, ofOther) = (_cluster.Client(), new NotedLog());
        await store.TrySetAsync("config/Logo", new(new byte[] { 0, 0xff }, Value.Binary));
        var web = WebApplication.CreateEmptyBuilder(new());
        web.WebHost.UseKestrelCore();
        web.Logging.AddProvider(new LogProvider(_log));
        if (builder == "web") web.Configuration.AddOrleansKv(store);
        using var inner = new ConfigurationManager();
        if (builder == "chained") web.Configuration.AddConfiguration(inner.AddOrleansKv(store).Build());
        using var other = new HostBuilder().ConfigureLogging(l => l.AddProvider(new LogProvider(ofOther))).Build();
        using var host = builder != "callbacks" ? web.Build() : new HostBuilder()
            .ConfigureAppConfiguration(c => c.AddOrleansKv(store))
            .ConfigureLogging(l => l.AddProvider(new LogProvider(_log))).Build();
        await LoggedAsync("'config/Logo'");
        _cluster.A.Fault = Faults.Answer(401);
        ((IConfigurationRoot)(builder == "chained" ? inner : host.Services.GetService<IConfiguration>()!)).Reload();
        await LoggedAsync("are not being updated");
        Assert.Empty(ofOther.Lines);
    }

    private static string Show(IConfiguration settings) => string.Join(
        ' ',
        settings.AsEnumerable().Where(s => s.Value is not null).Select(s => $"{s.Key.ToUpperInvariant()}={s.Value}")
            .Order(StringComparer.Ordinal));

    private static string Event(string kind, string data = "{}") => $"event: {kind}\nid: t\ndata: {data}\n\n";

    private static string Put(string name, int value) =>
        Event("put", $$"""{"key":"config/{{name}}","revision":1,"value":{{value}},"contentType":"application/json"}""");

    private ConfigurationRoot Build(string prefix = "config/", bool optional = false) =>
        new([new SettingsProvider(_store, prefix, optional, _time)]);

    private Task LoggedAsync(string part) => Poll.UntilAsync(
        part, () => _log.Lines.Any(line => line.Contains(part)), state: () => string.Join('\n', _log.Lines));

    private Task PassUntilAsync(string what, Func<bool> holds) => Poll.UntilAsync(what, () =>
    {
        _time.Advance(TimeSpan.FromSeconds(5));
        return holds();
    });

    private ChannelWriter<string> FeedWatch()
    {
        var events = Channel.CreateUnbounded<string>();
        async Task FeedAsync(HttpContext context)
        {
            context.Response.ContentType = "text/event-stream";
            await context.Response.Body.FlushAsync();
            await foreach (var text in events.Reader.ReadAllAsync(context.RequestAborted))
                await context.Response.WriteAsync(text);
        }
        _cluster.A.Fault = (context, next) => context.Request.Path == "/_/watch" ? FeedAsync(context) : next();
        return events.Writer;
    }

    private sealed class Bound
    {
        public Bound? Shop { get; init; }

        public string[]? Hosts { get; init; }

        public string[]? Tags { get; init; }

        public int[]? Sizes { get; init; }
    }
}
