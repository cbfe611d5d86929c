using System.Diagnostics;
using Orleans.Streaming.Diagnostics;

namespace OrleansKv.Streaming;

/// <summary>
/// Reports the subscriptions and pulling agents of one provider in one silo. Orleans has no other way for a provider to
/// learn of them than its diagnostic events.
/// </summary>
internal sealed class AgentEvents
    : IObserver<DiagnosticListener>, IObserver<KeyValuePair<string, object?>>, IDisposable
{
    private readonly string _provider;
    private readonly SiloAddress _silo;
    private readonly Action<StreamingEvents.StreamingEvent> _report;
    private readonly IDisposable _listeners;
    private IDisposable? _events;

    public AgentEvents(string provider, SiloAddress silo, Action<StreamingEvents.StreamingEvent> report)
    {
        (_provider, _silo, _report) = (provider, silo, report);
        _listeners = DiagnosticListener.AllListeners.Subscribe(this);
    }

    /// <summary>
    /// Subscribes to Orleans' streaming diagnostics, with a filter so that Orleans creates no event for each delivery.
    /// </summary>
    public void OnNext(DiagnosticListener value)
    {
        if (value.Name == StreamingEvents.ListenerName)
            _events = value.Subscribe(this, kind => kind.StartsWith("Subscription", StringComparison.Ordinal)
                || kind.StartsWith("PullingAgent", StringComparison.Ordinal));
    }

    /// <summary>
    /// Forwards the events of this provider and silo. The listener is static, so in a test it also carries those of
    /// other silos.
    /// </summary>
    public void OnNext(KeyValuePair<string, object?> value)
    {
        if (value.Value is StreamingEvents.StreamingEvent e && e.StreamProvider == _provider
            && _silo.Equals(e.SiloAddress))
            _report(e);
    }

    public void OnCompleted()
    {
    }

    public void OnError(Exception error)
    {
    }

    public void Dispose()
    {
        _listeners.Dispose();
        _events?.Dispose();
    }
}
