using System.Diagnostics;
using Orleans.Runtime;

namespace OrleansKv.Grains;

/// <summary>
/// Limits Orleans' request context to the trace headers for a call to the store. Other entries could have types of the
/// application, which the store lacks, and Orleans closes a connection whose message it cannot read.
/// </summary>
internal static class StoreContext
{
    private const string Parent = "traceparent";
    private const string State = "tracestate";

    /// <summary>The trace of the call that this grain is serving; the default if it has none.</summary>
    public static ActivityContext Trace => ActivityContext.TryParse(
        RequestContext.Get(Parent) as string, RequestContext.Get(State) as string, isRemote: true, out var trace)
        ? trace
        : default;

    /// <summary>
    /// Replaces the request context with the current trace alone. Call it only from an async method, so that the caller
    /// of that method keeps its own context.
    /// </summary>
    public static void KeepOnlyTrace()
    {
        RequestContext.Clear();
        if (Activity.Current is not { IdFormat: ActivityIdFormat.W3C, Id: { } id } span) return;
        RequestContext.Set(Parent, id);
        if (span.TraceStateString is { } state) RequestContext.Set(State, state);
    }
}
