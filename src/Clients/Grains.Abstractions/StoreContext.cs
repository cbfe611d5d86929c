using System.Diagnostics;

namespace OrleansKv.Grains;

/// <summary>
/// Limits Orleans' request context to the trace headers and the data id for a call to the store. Other entries could
/// have types of the application, which the store lacks, and Orleans closes a connection whose message it cannot read.
/// </summary>
internal static class StoreContext
{
    private const string Parent = "traceparent";
    private const string State = "tracestate";

    /// <summary>The trace of the call that this grain is serving; the default if it has none.</summary>
    public static ActivityContext Trace =>
        ParseTrace(RequestContext.Get(Parent) as string, RequestContext.Get(State) as string);

    /// <summary>The id of the data that the client of this call expects (rule R177); null if it names none.</summary>
    public static Guid? DataId => RequestContext.Get(DataIdHeader.Name) as Guid?;

    /// <summary>Parses a client's W3C trace headers; returns the default if they are absent or invalid.</summary>
    public static ActivityContext ParseTrace(string? parent, string? state) =>
        ActivityContext.TryParse(parent, state, isRemote: true, out var trace) ? trace : default;

    /// <summary>
    /// Creates the exception by which a node rejects a call because of its data id. Every Orleans client can
    /// deserialize its type.
    /// </summary>
    public static Exception Rejection(string reason) =>
        new InvalidOperationException(reason) { Data = { [DataIdHeader.Name] = true } };

    /// <summary>Whether an exception is a <see cref="Rejection"/>, so that its call did nothing.</summary>
    public static bool IsRejection(Exception e) => e.Data.Contains(DataIdHeader.Name);

    /// <summary>
    /// Replaces the request context with the current trace and a data id. Call it only from an async method, so that
    /// the caller of that method keeps its own context.
    /// </summary>
    public static void Replace(Guid? dataId)
    {
        RequestContext.Clear();
        if (dataId is { } id) RequestContext.Set(DataIdHeader.Name, id);
        if (Activity.Current is not { IdFormat: ActivityIdFormat.W3C, Id: { } parent } span) return;
        RequestContext.Set(Parent, parent);
        if (span.TraceStateString is { } state) RequestContext.Set(State, state);
    }
}
