using System.Diagnostics;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Replication.Diagnostics;

/// <summary>
/// Creates the tracing spans that show where a request spends its time. Only the client-facing interfaces begin traces;
/// other code adds spans to sampled ones. Without a listener, each call checks just one field.
/// </summary>
internal static class NodeTraces
{
    /// <summary>The name of the ActivitySource of all spans of a node.</summary>
    public const string SourceName = "OrleansKv";

    private const string Node = "orleanskv.node";

    private static readonly ActivitySource Source = new(SourceName);

    /// <summary>The sampled span of the calling code; null if there is none.</summary>
    internal static TraceParent? Current =>
        Source.HasListeners() && Activity.Current is { Recorded: true } span ? new(span.TraceId, span.SpanId) : null;

    /// <summary>Begins the span of an Orleans client's call, as the web server does for a request.</summary>
    public static Activity? EnterGateway(string method, ActivityContext parent) =>
        Source.StartActivity("gateway", ActivityKind.Server, parent)?.SetTag("rpc.method", method);

    /// <summary>Begins the span of the calling async method, which disposes it.</summary>
    internal static Activity? Enter(string name, TraceParent? parent, NodeId node) => parent is null
        ? null
        : Source.StartActivity(name, ActivityKind.Server, parent.Context)?.SetTag(Node, node.ToString());

    /// <summary>Begins a span that ends on another thread.</summary>
    /// <param name="answers">The number of answers after which the span ends.</param>
    internal static OpenSpan? Begin(
        string name, ActivityKind kind, TraceParent? parent, NodeId node, int answers = 1)
    {
        if (parent is null) return null;
        var current = Activity.Current;
        Activity.Current = null; // the span would restore it on the thread that ends it
        var span = Source.StartActivity(name, kind, parent.Context)?.SetTag(Node, node.ToString());
        Activity.Current = current;
        return span is null ? null : new(span, answers);
    }

    /// <summary>Begins the span of a call of a key's grain.</summary>
    internal static OpenSpan? BeginGrain(TraceParent? parent, NodeId node) =>
        Begin("grain", ActivityKind.Server, parent, node);

    internal static string NameOf(Request request) => request switch
    {
        Request.Prepare => "prepare",
        Request.Accept => "accept",
        Request.Confirm => "confirm",
        _ => "read",
    };
}

/// <summary>A span that ends once the given number of answers has arrived.</summary>
internal sealed class OpenSpan(Activity span, int answers)
{
    private int _missing = answers;

    public TraceParent Context { get; } = new(span.TraceId, span.SpanId);

    /// <summary>Wraps a callback so that each call first counts as an answer for this span.</summary>
    public Action<T> EndingWith<T>(Action<T> callback) => answer =>
    {
        Answered();
        callback(answer);
    };

    public void Answered()
    {
        if (Interlocked.Decrement(ref _missing) != 0) return;
        var current = Activity.Current;
        span.Stop();
        Activity.Current = current;
    }
}

/// <summary>The span of a sampled trace that a request belongs to.</summary>
internal sealed record TraceParent(ActivityTraceId Trace, ActivitySpanId Span)
{
    private const int TraceBytes = 16;
    private const int SpanBytes = 8;

    public ActivityContext Context => new(Trace, Span, ActivityTraceFlags.Recorded, isRemote: true);

    public static TraceParent Read(ref ByteReader from) => new(
        ActivityTraceId.CreateFromBytes(from.Take(TraceBytes)), ActivitySpanId.CreateFromBytes(from.Take(SpanBytes)));

    public void Write(ByteWriter to)
    {
        Span<byte> ids = stackalloc byte[TraceBytes + SpanBytes];
        Trace.CopyTo(ids[..TraceBytes]);
        Span.CopyTo(ids[TraceBytes..]);
        to.Raw(ids);
    }
}
