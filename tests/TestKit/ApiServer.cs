using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Api;
using OrleansKv.Engine;
using OrleansKv.TestKit.Memory;

namespace OrleansKv.TestKit;

/// <summary>The product's HTTP API over an engine, in a real server on the loopback address.</summary>
internal sealed class ApiServer(StoreEngine engine) : IAsyncDisposable
{
    private ListenOptions _listener = null!;

    /// <summary>False for an engine that outlives this server.</summary>
    public bool DisposesEngine { get; init; } = true;

    public IClusterView View { get; init; } = new FixedView();

    public IClusterControl Control { get; init; } = new ScriptedControl();

    public AllowedHosts? Hosts { get; init; }

    /// <summary>
    /// The port to listen on; 0 lets the system choose. A server that goes down during its test needs one of
    /// <see cref="FreePorts"/>, because the system would give its port to another server.
    /// </summary>
    public int Port { get; init; }

    /// <summary>Configures the listener, for example with TLS.</summary>
    public Action<ListenOptions>? Listen { get; init; }

    /// <summary>Adds what the test needs beside the API, such as a log or a Redis port.</summary>
    public Action<WebApplicationBuilder>? Configure { get; init; }

    /// <summary>Middleware in front of the API, to record requests or to inject faults.</summary>
    public Func<HttpContext, Func<Task>, Task>? Intercept { get; init; }

    public WebApplication App { get; private set; } = null!;

    /// <summary>The host and the port, once the server has started.</summary>
    public string Address => $"{_listener.IPEndPoint}";

    public async Task StartAsync()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, Port, port =>
        {
            _listener = port;
            Listen?.Invoke(port);
        }));
        builder.Services.AddSingleton(engine).AddSingleton(View).AddSingleton(Control).AddKeyValueApi(Hosts);
        Configure?.Invoke(builder);
        App = builder.Build();
        if (Intercept is not null) App.Use(Intercept);
        App.MapKeyValueApi();
        await App.StartAsync();
    }

    /// <summary>Stops the server, and waits until its port refuses connections.</summary>
    /// <param name="cutsRequests">Whether open requests are aborted instead of awaited.</param>
    public async Task GoDownAsync(bool cutsRequests)
    {
        await App.StopAsync(new CancellationToken(cutsRequests));
        await FreePorts.ClosedAsync(_listener.IPEndPoint!.Port);
    }

    public async ValueTask DisposeAsync()
    {
        await App.DisposeAsync();
        if (DisposesEngine) engine.Dispose();
    }
}
