using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Logging;
using OrleansKv.Api;
using OrleansKv.Hosting;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;
using OrleansKv.Storage;

namespace OrleansKv.Silo;

/// <summary>
/// Reports the progress of converting an old store or loading a backup, which may take minutes: in the log, to systemd,
/// and at the HTTP address. A node that did not listen meanwhile would look down, and an orchestrator would restart it.
/// </summary>
internal sealed class OpeningNotice(NodeOptions options, ILogger log, CancellationToken stop)
{
    private const int LogStep = 10;

    /// <summary>
    /// The connection limit of the temporary server: enough for health checks, and for clients that are about to fail
    /// over.
    /// </summary>
    private const int Connections = 200;

    private readonly SystemdStatus _systemd = new(new SystemdNotifier(), options.Node, log);
    private WebApplication? _app;
    private long _began;
    private volatile int _percent;
    private volatile bool _isRestoring;

    private string Text => _isRestoring
        ? $"{options.Node} is restoring, {_percent} %: it loads a backup. It serves when that is done."
        : $"{options.Node} is converting, {_percent} %: its store has an older format. It serves when that is done.";

    /// <inheritdoc cref="NodeDisk.OpenAsync"/>
    public static async Task<(IAcceptorStore Store, string? NoVote)> OpenDiskAsync(
        NodeOptions options, ILogger log, CancellationToken stop)
    {
        var notice = new OpeningNotice(options, log, stop);
        try
        {
            return await NodeDisk.OpenAsync(options, new(options, log, notice.Restoring, stop), notice.Converting);
        }
        finally
        {
            if (notice._app is { } app) await CloseAsync(app);
        }
    }

    private static async Task CloseAsync(WebApplication app)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(1), TimeProvider.System);
        await app.StopAsync(limit.Token);
        await app.DisposeAsync();
    }

    private void Restoring(int percent)
    {
        _isRestoring = true;
        if (percent < 100) Show(percent);
    }

    private void Converting(int percent)
    {
        if (percent == 100)
        {
            Log.Converted(log, options.Node, TimeProvider.System.GetElapsedTime(_began).TotalSeconds);
            return;
        }
        stop.ThrowIfCancellationRequested();
        if (percent == 0) Log.ConversionStarts(log, options.Node);
        else if (percent / LogStep > _percent / LogStep) Log.Converting(log, options.Node, percent);
        Show(percent);
    }

    private void Show(int percent)
    {
        if (percent == 0) Begin();
        _percent = percent;
        _systemd.Report(isReady: false, () => Text);
    }

    private void Begin()
    {
        _began = TimeProvider.System.GetTimestamp();
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.Services.AddSingleton<IHostLifetime, NullLifetime>();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.Limits.MaxConcurrentConnections = Connections;
            if (options.Certificates is { } certificates)
                kestrel.ConfigureEndpointDefaults(listen => listen.UseTlsForClients(certificates));
            options.Self.HttpListener.Listen(kestrel);
        });
        _app = builder.Build();
        _app.MapNotReady(() => (Text, _isRestoring ? ProblemCodes.Restoring : ProblemCodes.Converting, _percent));
        try
        {
            _app.Start();
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw options.Self.HttpListener.Unusable(e);
        }
    }
}
