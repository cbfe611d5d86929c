using System.Diagnostics;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace OrleansKv.Client;

/// <summary>
/// The log of a configuration provider, which is built before its application has logging. Every host announces itself
/// to diagnostic listeners when it is built; from then on, lines go to the host whose configuration has the provider.
/// Until then they go to the logger of the client, or wait if it has none.
/// </summary>
internal sealed class HostLog(IConfigurationProvider provider, ILogger? ofClient)
    : ILogger, IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>, IDisposable
{
    private const string Category = "OrleansKv.Client.Settings";

    /// <summary>The most log messages buffered until there is a logger. A program may never build a host.</summary>
    private const int MaxWaiting = 100;

    private readonly Lock _gate = new();
    private readonly List<Action<ILogger>> _waiting = [];
    private ILogger? _logger = ofClient is NullLogger ? null : ofClient;
    private IDisposable? _listening;

    public void AwaitHost() => _listening = DiagnosticListener.AllListeners.Subscribe(this);

    public void Dispose() => _listening?.Dispose();

    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => true;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        lock (_gate)
        {
            if (_logger is not null) _logger.Log(logLevel, eventId, state, exception, formatter);
            else if (_waiting.Count < MaxWaiting)
                _waiting.Add(logger => logger.Log(logLevel, eventId, state, exception, formatter));
        }
    }

    /// <summary>
    /// Subscribes to a host builder's events. The subscription ends when the builder disposes its listener.
    /// </summary>
    public void OnNext(DiagnosticListener value)
    {
        if (value.Name == "Microsoft.Extensions.Hosting") value.Subscribe(this);
    }

    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value is not { Key: "HostBuilt", Value: IHost { Services: var services } }
            || !HasProvider(services.GetService<IConfiguration>())
            || services.GetService<ILoggerFactory>() is not { } factory)
            return;
        lock (_gate)
        {
            _logger = factory.CreateLogger(Category);
            foreach (var line in _waiting) line(_logger);
            _waiting.Clear();
        }
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
    }

    private bool HasProvider(IConfiguration? configuration) =>
        configuration is IConfigurationRoot root && root.Providers.Any(
            p => p == provider || (p is ChainedConfigurationProvider chained && HasProvider(chained.Configuration)));
}
