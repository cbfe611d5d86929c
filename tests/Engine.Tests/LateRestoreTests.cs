using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Engine.Tests;

/// <summary>Parts of 'kv restore' that the network delivers late, at three real replicas.</summary>
/// <remarks>docs/internals/protocol/backups.md, rule R176.</remarks>
public sealed class LateRestoreTests : ThreeEngines, IDisposable
{
    private static readonly HttpClient Http = new();

    private readonly TempFolder _home = new();
    private ApiServer _server = null!;
    private Delay? _delay;
    private HttpRequestMessage? _late;

    private string File => _home["saved.file"];

    public override async Task InitializeAsync()
    {
        await base.InitializeAsync();
        var view = new FixedView();
        view.Status = view.Status with { ClusterId = $"{Engines[0].Store.Restores!.ClusterId:N}" };
        _server = new(Engines[0]) { DisposesEngine = false, View = view, Intercept = InterceptAsync };
        await _server.StartAsync();
    }

    public void Dispose()
    {
        _late?.Dispose();
        _home.Dispose();
    }

    protected override async Task StopAsync()
    {
        await _server.DisposeAsync();
        await base.StopAsync();
    }

    [Fact, Tier(2)]
    public async Task A_late_part_of_an_abandoned_restore_does_not_replace_a_value_of_the_next_restore()
    {
        var other = _home["other.file"];
        await RunAsync("set", "k", "wrong");
        await RunAsync("backup", File);
        await RunAsync("set", "k", "right");
        await RunAsync("backup", other);
        await RunAsync("clear", "--yes");
        await InterruptRestoreAsync();
        await RunAsync("restore", "--abandon");
        await RunAsync("clear", "--yes");

        _delay = new(DeliverAsync) { IsKept = false };
        await RunAsync("restore", other);

        Assert.Equal("right", await ReadAsync("k"));
    }

    [Fact, Tier(2)]
    public async Task A_late_part_of_a_resumed_restore_does_not_revive_a_deleted_key()
    {
        await RunAsync("set", "k", "saved");
        await RunAsync("backup", File);
        await RunAsync("clear", "--yes");
        await InterruptRestoreAsync();
        await RunAsync("restore", File);
        await RunAsync("del", "k");

        await DeliverAsync();

        Assert.Null(await ReadAsync("k"));
    }

    /// <summary>Interrupts a restore while its only part is delayed.</summary>
    private async Task InterruptRestoreAsync()
    {
        var terminal = new FakeTerminal();
        _delay = new(() => Task.Run(terminal.Interrupts.Raise));
        await RunAsync(terminal, ExitCode.Interrupted, "restore", File);
    }

    private Task RunAsync(params string[] arguments) => RunAsync(new(), ExitCode.Ok, arguments);

    private async Task RunAsync(FakeTerminal terminal, int expected, params string[] arguments)
    {
        terminal.Environment["KV_HOME"] = _home.Path;
        var code = await terminal.RetryAsync([.. arguments, "--server", $"http://{_server.Address}"]);
        Assert.True(code == expected, $"exit {code}: {terminal.Error}{terminal.Out}");
    }

    private async Task<string?> ReadAsync(string key)
    {
        using var response = await Http.GetAsync($"http://{_server.Address}/{key}?raw");
        return (int)response.StatusCode == StatusCodes.Status404NotFound
            ? null
            : await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }

    /// <summary>Lets the delayed request reach its node.</summary>
    private async Task DeliverAsync()
    {
        using var response = await Http.SendAsync(_late!);
        Assert.True((int)response.StatusCode is 200 or 409, await response.Content.ReadAsStringAsync());
    }

    private async Task InterceptAsync(HttpContext context, Func<Task> next)
    {
        if (_delay is not { } delay || context.Request.Path != "/_/restore")
        {
            await next();
            return;
        }
        _delay = null;
        if (delay.IsKept) _late = await CopyAsync(context);
        await delay.Meanwhile();
        context.Abort();
    }

    private async Task<HttpRequestMessage> CopyAsync(HttpContext context)
    {
        using var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body);
        var target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        var copy = new HttpRequestMessage(HttpMethod.Parse(context.Request.Method), $"http://{_server.Address}{target}")
        {
            Content = new ByteArrayContent(body.ToArray()),
        };
        foreach (var (name, value) in context.Request.Headers)
            if (!copy.Headers.TryAddWithoutValidation(name, $"{value}"))
                copy.Content.Headers.TryAddWithoutValidation(name, $"{value}");
        return copy;
    }

    /// <summary>A fault that breaks the connection of the next part, before its node has seen it.</summary>
    /// <param name="Meanwhile">What happens before the connection breaks.</param>
    private sealed record Delay(Func<Task> Meanwhile)
    {
        /// <summary>Whether the request is kept for <see cref="DeliverAsync"/>.</summary>
        public bool IsKept { get; init; } = true;
    }
}
