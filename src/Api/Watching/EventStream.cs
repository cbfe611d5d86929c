using System.Buffers;
using System.Text;
using System.Text.Json;

namespace OrleansKv.Api.Watching;

/// <summary>Writes watch events as server-sent events (WHATWG HTML, section 9.2).</summary>
internal static class EventStream
{
    public const string MediaType = "text/event-stream";

    /// <summary>The buffer for an event's data. It belongs to the thread, so that an idle watcher holds none.</summary>
    [ThreadStatic]
    private static ArrayBufferWriter<byte>? _json;

    [ThreadStatic]
    private static Utf8JsonWriter? _writer;

    public static void WriteHeartbeat(IBufferWriter<byte> to) => to.Write(": heartbeat\n\n"u8);

    /// <param name="withValues">Whether a put includes its value.</param>
    public static void Write(IBufferWriter<byte> to, WatchEvent e, bool withValues)
    {
        if (e.Kind == WatchKind.Idle)
        {
            to.Write(": heartbeat\n"u8); // an id without data advances the client and is not an event
            WriteId(to, e);
            to.Write("\n"u8);
            return;
        }
        to.Write("event: "u8);
        to.Write(NameOf(e.Kind));
        to.Write("\n"u8);
        WriteId(to, e);
        WriteData(to, DataOf(e, withValues));
        to.Write("\n"u8);
        if (_json!.Capacity > ApiLimits.KeptBuffer) (_json, _writer) = (null, null); // clearing would keep its size
    }

    private static void WriteId(IBufferWriter<byte> to, WatchEvent e)
    {
        to.Write("id: "u8);
        Encoding.ASCII.GetBytes(e.Token, to);
        to.Write("\n"u8);
    }

    /// <summary>
    /// Writes an event's data with a "data:" field for each line, because stored JSON may contain line breaks.
    /// </summary>
    private static void WriteData(IBufferWriter<byte> to, ReadOnlySpan<byte> data)
    {
        while (true)
        {
            var end = data.IndexOfAny((byte)'\n', (byte)'\r');
            to.Write("data: "u8);
            to.Write(end < 0 ? data : data[..end]);
            to.Write("\n"u8);
            if (end < 0) return;
            data = data[(end + (data[end..].StartsWith("\r\n"u8) ? 2 : 1))..];
        }
    }

    private static ReadOnlySpan<byte> DataOf(WatchEvent e, bool withValues)
    {
        var json = _json ??= new(1024);
        var writer = _writer ??= new(json, JsonBody.Options);
        json.ResetWrittenCount();
        // Grow the buffer to the base64 size of a large value in one step, instead of by doubling.
        if (withValues && e.Value is { Bytes.Length: > ApiLimits.KeptBuffer and var length })
            json.GetSpan(ApiLimits.EventOverhead + (length / 3 * 4));
        writer.Reset();
        writer.WriteStartObject();
        if (e.Key is { } key)
        {
            writer.WriteString("key"u8, key.Text);
            writer.WriteNumber("revision"u8, e.Revision);
            if (e.Previous != 0) writer.WriteNumber("previous"u8, e.Previous);
            if (e.Time is { } time) writer.WriteString("time"u8, time.UtcDateTime);
            if (withValues && e.Value is { } value) ValueJson.Write(writer, value);
            if (e.ExpiresAt is { } expires) writer.WriteString("expiresAt"u8, expires.UtcDateTime);
        }
        if (e.Kind == WatchKind.Clear) writer.WriteNumber("epoch"u8, e.Revision);
        if (e.Reason is { } reason) writer.WriteString("reason"u8, reason);
        writer.WriteEndObject();
        writer.Flush();
        return json.WrittenSpan;
    }

    private static ReadOnlySpan<byte> NameOf(WatchKind kind) => kind switch
    {
        WatchKind.Ready => "ready"u8,
        WatchKind.Put => "put"u8,
        WatchKind.Delete => "delete"u8,
        WatchKind.Expire => "expire"u8,
        WatchKind.Clear => "clear"u8,
        WatchKind.Resync => "resync"u8,
        WatchKind.Synced => "synced"u8,
        WatchKind.Gap => "gap"u8,
        _ => throw new InvalidOperationException($"{kind} has no name."),
    };
}
