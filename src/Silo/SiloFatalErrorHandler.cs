using Orleans;
using Orleans.Runtime;

namespace OrleansKv.Silo;

/// <summary>
/// Reports a fatal error of the silo, such as being declared dead, instead of ending the process as Orleans would. The
/// replica does not depend on the silo, and keeps running.
/// </summary>
internal sealed class SiloFatalErrorHandler(TaskCompletionSource<string> dead) : IFatalErrorHandler
{
    public bool IsUnexpected(Exception exception) => exception is not ThreadAbortException;

    public void OnFatalException(
        object? sender = null, string? context = null, Exception? exception = null) =>
        dead.TrySetResult(Explain(context ?? exception?.Message ?? "a fatal error"));

    private static string Explain(string text) => text.Contains("told I am dead", StringComparison.Ordinal)
        ? "the other silos declared it dead, because it did not answer them for some seconds"
        : text.Split(" Reason:", 2)[0];
}
