using System.Globalization;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>
/// Builds the HTTP requests for operations on keys, for the client and kv. A change carries the same idempotency key in
/// all its attempts.
/// </summary>
internal static class KeyRequests
{
    public static KvRequest Get(Key key, bool raw, Consistency consistency = Consistency.Linearizable)
    {
        var path = KeyAddress.Path(key);
        if (raw) path = KeyAddress.With(path, "raw");
        if (consistency == Consistency.Local) path = KeyAddress.With(path, "consistency=local");
        if (consistency == Consistency.Settled) path = KeyAddress.With(path, "consistency=settled");
        return new(HttpMethod.Get, path)
        {
            IsRaw = raw,
            IsUrgent = UrgentKeys.IsUrgent(key.Text),
            IsForOneKey = true,
            IsLocal = consistency == Consistency.Local,
        };
    }

    public static KvRequest Change(PreparedOperation prepared)
    {
        var (key, change, operation) = (prepared.Key, prepared.Change!, prepared.Change!.Operation);
        var path = operation.Method == "POST" ? KeyAddress.ForPost(key, QueryOf(change)) : KeyAddress.Path(key);
        if (IsRawJson(change)) path = KeyAddress.With(path, "raw");
        if (change.Expiry.Date is { UtcDateTime: var expiry })
        {
            path = KeyAddress.With(path, $"expiresAt={expiry:O}");
        }
        return new(HttpMethod.Parse(operation.Method), path)
        {
            Body = change.Value is { } value ? BodyOf(value) : (ReadOnlyMemory<byte>?)null,
            ContentType = change.Value?.ContentType,
            Ttl = change.TimeToLive == TimeSpan.Zero ? null : change.TimeToLive.WholeMilliseconds() / 1000.0,
            IfMatch = change.Condition switch
            {
                { Kind: ConditionKind.Exists } => "*",
                { Kind: ConditionKind.Revision, Revision: var revision } => $"\"{revision}\"",
                { Tag: { } tag } => $"\"{tag}\"",
                _ => null,
            },
            IfNoneMatch = change.Condition.Kind == ConditionKind.Absent ? "*" : null,
            IdempotencyKey = prepared.ChooseIdempotencyKey(),
            NeedsNoReceipt = !change.KeepsReceipt,
            RepeatedAs = Operation.OfChange(change.Condition),
            IsUrgent = UrgentKeys.IsUrgent(key.Text, creates: change.Condition.Kind == ConditionKind.Absent),
            IsForOneKey = true,
        };
    }

    /// <param name="put">
    /// The push as <see cref="SequenceCalls.Prepare"/> returns it: a put whose key is the prefix.
    /// </param>
    public static KvRequest Push(PreparedOperation put) => Change(put) with
    {
        Method = HttpMethod.Post,
        PathAndQuery = $"/_/push?prefix={Uri.EscapeDataString(put.Key.Text)}" + (IsRawJson(put.Change!) ? "&raw" : "")
            + (put.Change!.Delay > TimeSpan.Zero ? $"&delay={KvRequest.Seconds(put.Change.Delay)}" : ""),
    };

    /// <summary>Builds the request that deletes all keys.</summary>
    public static KvRequest Clear() => KvRequest.Command(HttpMethod.Post, "/clear");

    public static bool FitsHeader(string mediaType) =>
        mediaType.Length > 0 && !mediaType.AsSpan().ContainsAnyExceptInRange(' ', '~');

    private static string QueryOf(Change change) => $"op={change.Operation.Name}"
        + (change.Operation.Has(Takes.By) ? string.Create(CultureInfo.InvariantCulture, $"&by={change.By}") : "")
        + (change is { Operation.NeedsTtl: true, TimeToLive.Ticks: 0 } ? "&ttl=none" : "");

    /// <summary>Whether the value is sent without an envelope, which would lose the white space around it.</summary>
    private static bool IsRawJson(Change change) => change.Value is { } value && ValueJson.IsPadded(value);

    /// <summary>
    /// Builds the request body for a value; JSON is usually wrapped in an object with a "value" property. The bytes are
    /// always copied, so that retries send the same ones even if the caller modifies its array.
    /// </summary>
    private static byte[] BodyOf(Value value) => ValueJson.IsJson(value.ContentType) && !ValueJson.IsPadded(value)
        ? [.. "{\"value\":"u8, .. value.Bytes.Span, .. "}"u8]
        : value.Bytes.ToArray();
}
