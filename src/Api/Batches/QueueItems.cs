using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Batches;

/// <summary>Parses and answers the operations "push" and "ack", which only a transaction may have.</summary>
internal static class QueueItems
{
    public const string Push = "push", Ack = "ack";

    private static readonly string[] OfPush =
        ["op", "prefix", "value", "contentType", "encoding", "delay", "ttl", "expiresAt"];

    private static readonly string[] OfAck = ["op", "receipt"];

    /// <param name="op">Either <see cref="Push"/> or <see cref="Ack"/>.</param>
    public static Parsed<BatchItem> Parse(string op, Members members, StoreEngine engine, Caller caller) =>
        BatchItem.UnknownMember(op, members, op == Push ? OfPush : OfAck) is { } unknown ? unknown
        : op == Push ? ParsePush(members, engine, caller)
        : ParseAck(members);

    /// <summary>Writes the result of a committed push or acknowledgment.</summary>
    public static void Write(Utf8JsonWriter json, KeyOperation step, Outcome.Committed committed)
    {
        var isPush = step.Queue == QueueStep.Push;
        json.WriteNumber("status"u8, isPush ? StatusCodes.Status201Created : StatusCodes.Status204NoContent);
        if (committed.Number is not { } position) return;
        json.WriteString("key"u8, SequenceKeys.KeyAt(step.Key.Text, position));
        json.WriteNumber("position"u8, position);
    }

    private static Parsed<BatchItem> ParsePush(Members members, StoreEngine engine, Caller caller)
    {
        var (prefix, seconds) = (members.Text("prefix"), members.Number("delay"));
        if ((prefix.Problem ?? seconds.Problem) is { } problem) return problem;
        if (prefix.Value is null) return Problems.BadRequest("A push needs a \"prefix\", such as \"jobs/\".");
        if (members.Raw("value") is null) return Problems.BadRequest("A push needs a \"value\".");
        var key = engine.Sequences.KeyOf(caller, prefix.Value);
        if (key.Refusal is { } refusal) return Problems.Of(refusal);
        var put = BatchItem.ChangeOf(OperationTable.Put, members, default, engine.MaxValueBytes(caller));
        if (put.Problem is { } noPut) return noPut;
        if (Seconds.Of(seconds.Value ?? 0) is not { } delay)
            return Problems.BadRequest("\"delay\" must be a number of seconds, and not negative.");
        return new BatchItem(new(key.Value, put.Value! with { Delay = delay }) { Queue = QueueStep.Push });
    }

    private static Parsed<BatchItem> ParseAck(Members members)
    {
        var receipt = members.Text("receipt");
        if (receipt.Problem is { } problem) return problem;
        if (receipt.Value is null) return Problems.BadRequest("An ack needs the \"receipt\" of a claim.");
        return JobKey.FromReceipt(receipt.Value) is { } job
            ? new BatchItem(new(job.Key, Change.Delete(default)) { Queue = QueueStep.Ack })
            : Problems.BadRequest(JobKey.BadReceipt);
    }
}
