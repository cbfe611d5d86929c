using System.Runtime.InteropServices;

namespace OrleansKv.Cli.Shell;

/// <summary>
/// Turns Ctrl-C and SIGTERM into cancellation of the innermost scope; a second signal ends the process. When the
/// terminal is closed, everything is canceled.
/// </summary>
internal sealed class Interrupts : IDisposable
{
    private readonly CancellationTokenSource _outer = new();
    private readonly Lock _gate = new();
    private readonly List<PosixSignalRegistration> _registrations = [];
    private CancellationTokenSource? _inner;
    private volatile Func<int, bool>? _diverted;

    public CancellationToken Token => _outer.Token;

    /// <summary>Starts handling the signals of the process.</summary>
    public void Listen()
    {
        foreach (var signal in new[] { PosixSignal.SIGINT, PosixSignal.SIGTERM })
            _registrations.Add(PosixSignalRegistration.Create(
                signal, context => context.Cancel = IsDiverted(context) || Raise()));
        _registrations.Add(PosixSignalRegistration.Create(PosixSignal.SIGHUP, HangUp));
    }

    /// <summary>Passes these signals to a callback from now on, before their usual handling.</summary>
    /// <param name="receiver">Returns false if the signal is to have its usual effect.</param>
    public void Divert(IEnumerable<int> signals, Func<int, bool> receiver)
    {
        _diverted = receiver;
        foreach (var signal in signals.Except([Signal.Interrupt, Signal.Terminate, Signal.HangUp]))
            _registrations.Add(PosixSignalRegistration.Create(
                signal == Signal.Quit ? PosixSignal.SIGQUIT : (PosixSignal)signal,
                context => context.Cancel = IsDiverted(context)));
    }

    /// <summary>
    /// Begins a scope in which an interrupt cancels only the returned source, not the whole run. Dispose the source to
    /// end the scope.
    /// </summary>
    public CancellationTokenSource Begin()
    {
        lock (_gate) return _inner = CancellationTokenSource.CreateLinkedTokenSource(_outer.Token);
    }

    public void End(CancellationTokenSource scope)
    {
        lock (_gate)
            if (ReferenceEquals(_inner, scope)) _inner = null;
        scope.Dispose();
    }

    /// <summary>Cancels the innermost scope, as Ctrl-C does.</summary>
    /// <returns>False if it was already canceled, in which case the signal should end the process.</returns>
    public bool Raise()
    {
        lock (_gate)
        {
            var target = _inner ?? _outer;
            if (target.IsCancellationRequested) return false;
            target.Cancel();
            return true;
        }
    }

    public void Dispose()
    {
        foreach (var registration in _registrations) registration.Dispose();
        _outer.Dispose();
    }

    /// <summary>
    /// Handles SIGHUP by canceling everything. A second one does not end the process, because both the shell and the
    /// system send it.
    /// </summary>
    private void HangUp(PosixSignalContext context)
    {
        context.Cancel = true;
        if (!IsDiverted(context)) _outer.Cancel();
    }

    private bool IsDiverted(PosixSignalContext context) => _diverted?.Invoke(Signal.NumberOf(context.Signal)) == true;
}
