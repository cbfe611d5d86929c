using System.Buffers;
using System.Text.Json;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>Builds the request for POST /_/batch. Transactions encode their operations in the same way.</summary>
internal static class BatchRequest
{
    private static readonly JsonWriterOptions Writing = new() { MaxDepth = ValueJson.Deep.MaxDepth };

    /// <exception cref="ArgumentException">
    /// A value of the type application/json is not JSON; the message says which.
    /// </exception>
    public static KvRequest Request(IReadOnlyList<PreparedOperation> operations) =>
        new(HttpMethod.Post, "/_/batch")
        {
            Body = Body(json => WriteList(json, "operations", operations, isBatch: true)),
            ContentType = Value.Json,
            Operations = operations.Count,
            NeedsNoReceipt = !operations.Any(operation => operation.Change is { KeepsReceipt: true }),
            RepeatedAs = operations.Select(RepetitionOf).DefaultIfEmpty(Repetition.Read).Max(),
        };

    private static Repetition RepetitionOf(PreparedOperation operation) =>
        operation.Change is { } change ? Operation.OfChange(change.Condition) : Repetition.Read;

    /// <summary>Builds a JSON object with the properties that the action writes.</summary>
    public static ReadOnlyMemory<byte> Body(Action<Utf8JsonWriter> members)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer, Writing))
        {
            json.WriteStartObject();
            members(json);
            json.WriteEndObject();
        }
        return buffer.WrittenMemory;
    }

    /// <param name="isBatch">
    /// True for a batch, where each change has its own idempotency key; false for a transaction.
    /// </param>
    /// <exception cref="ArgumentException">A value of the type application/json is not JSON.</exception>
    public static void WriteList(
        Utf8JsonWriter json, string name, IReadOnlyList<PreparedOperation> operations, bool isBatch)
    {
        json.WriteStartArray(name);
        for (var i = 0; i < operations.Count; i++)
        {
            try
            {
                Write(json, operations[i], isBatch);
            }
            catch (Exception e) when (e is JsonException or ArgumentException)
            {
                throw new ArgumentException(
                    $"Operation {i}: The value is not valid JSON, although its media type is JSON.",
                    isBatch ? nameof(operations) : "transaction", e);
            }
        }
        json.WriteEndArray();
    }

    public static void WriteCondition(Utf8JsonWriter json, Condition condition)
    {
        if (condition.Tag is { } tag) json.WriteString("ifMatch"u8, tag);
        else if (condition == Condition.At(0)) json.WriteString("ifMatch"u8, "0"u8); // nodes reject the number 0
        else if (condition.Kind == ConditionKind.Revision) json.WriteNumber("ifMatch"u8, condition.Revision);
        else if (condition.Kind == ConditionKind.Absent) json.WriteString("ifNoneMatch"u8, "*"u8);
        else if (condition == Condition.Exists) json.WriteString("ifMatch"u8, "*"u8);
    }

    private static void Write(Utf8JsonWriter json, PreparedOperation prepared, bool isBatch)
    {
        json.WriteStartObject();
        var (op, member, target) = prepared.Queue switch
        {
            QueueStep.Push => ("push", "prefix", prepared.Key.Text),
            QueueStep.Ack => ("ack", "receipt", JobKey.Parse(prepared.Key.Text)!.Receipt),
            _ => (prepared.Change?.Operation.Name ?? "get", "key", prepared.Key.Text),
        };
        json.WriteString("op"u8, op);
        json.WriteString(member, target);
        if (prepared.Change is { } change)
        {
            if (change.Delay > TimeSpan.Zero) json.WriteNumber("delay"u8, change.Delay.WholeMilliseconds() / 1000m);
            if (change.Value is { } value) ValueJson.WriteToStore(json, value);
            if (change.Operation.Has(Takes.By)) json.WriteNumber("by"u8, change.By);
            var isImplied = isBatch && change.Operation.NeedsKey && change.Condition == Condition.Exists;
            if (!isImplied) WriteCondition(json, change.Condition);
            if (isBatch) json.WriteString("idempotencyKey"u8, prepared.ChooseIdempotencyKey());
            WriteExpiry(json, change);
        }
        json.WriteEndObject();
    }

    private static void WriteExpiry(Utf8JsonWriter json, Change change)
    {
        var ttl = change.TimeToLive.WholeMilliseconds();
        if (change.Expiry.Date is { } expiry) ValueJson.WriteExpiry(json, expiry);
        else if (ttl != 0) json.WriteNumber("ttl"u8, ttl / 1000.0);
        else if (change.Operation.NeedsTtl) json.WriteNull("ttl"u8);
    }
}
