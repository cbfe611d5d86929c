using System.Runtime.InteropServices;

namespace OrleansKv.Silo;

/// <summary>
/// Stops the node, at any time, on SIGTERM, SIGINT (Ctrl-C), SIGQUIT or SIGHUP (its terminal was closed). A second
/// signal has no effect: the stop is bounded in time, and SIGKILL does not harm the store.
/// </summary>
internal static class StopSignals
{
    private static readonly CancellationTokenSource Stop = new();

    /// <summary>
    /// The signal handlers. They are kept until the process has ended: a second signal in its last moments would
    /// otherwise decide its exit code.
    /// </summary>
    private static readonly List<PosixSignalRegistration> Registrations = [];

    private static string? _received;

    /// <summary>The first signal received.</summary>
    public static string? Received => Volatile.Read(ref _received);

    /// <returns>A token that is canceled by the first signal.</returns>
    public static CancellationToken Register()
    {
        PosixSignal[] signals = [PosixSignal.SIGTERM, PosixSignal.SIGINT, PosixSignal.SIGQUIT, PosixSignal.SIGHUP];
        foreach (var signal in signals)
            Registrations.Add(PosixSignalRegistration.Create(signal, On));
        return Stop.Token;
    }

    private static void On(PosixSignalContext context)
    {
        context.Cancel = true; // otherwise the runtime would end the process
        if (Interlocked.CompareExchange(ref _received, context.Signal.ToString(), null) is null) Stop.Cancel();
    }
}
