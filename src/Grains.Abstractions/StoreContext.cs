using System.Diagnostics;
using Orleans.Runtime;

namespace OrleansKv.Grains;

/// <summary>
/// The request context of a call to the store. It has only the caller's trace, under the names that Orleans uses. The
/// store has no types of the application, and Orleans closes a connection whose message it cannot read.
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

    /// <summary>Call it only in an async method: that method's caller then keeps its own context.</summary>
    public static void Enter()
    {
        RequestContext.Clear();
        if (Activity.Current is not { IdFormat: ActivityIdFormat.W3C, Id: { } id } span) return;
        RequestContext.Set(Parent, id);
        if (span.TraceStateString is { } state) RequestContext.Set(State, state);
    }
}
