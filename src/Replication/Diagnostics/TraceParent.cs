using System.Diagnostics;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Replication.Diagnostics;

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
