using System.Text.Json;

namespace OrleansKv;

/// <summary>Writes and reads the JSON members of the HTTP responses about queues.</summary>
internal static class QueueJson
{
    public static void Write(Utf8JsonWriter json, ClaimedJob job)
    {
        json.WriteString("key"u8, job.Key);
        ValueJson.Write(json, job.Value);
        json.WriteNumber("attempt"u8, job.Attempt);
        json.WriteString("receipt"u8, job.Receipt);
        json.WriteString("leaseEnd"u8, job.LeaseEnd.UtcDateTime);
    }

    public static ClaimedJob ReadJob(JsonElement job) => new(
        job.GetProperty("key"u8).GetString()!, ValueJson.Read(job)!, job.GetProperty("attempt"u8).GetInt32(),
        job.GetProperty("receipt"u8).GetString()!, job.GetProperty("leaseEnd"u8).GetDateTimeOffset());

    public static void Write(Utf8JsonWriter json, QueueStatus status)
    {
        json.WriteNumber("depth"u8, status.Depth);
        json.WriteNumber("due"u8, status.Due);
        json.WriteNumber("delayed"u8, status.Delayed);
        json.WriteNumber("claimed"u8, status.Claimed);
        json.WriteNumber("dead"u8, status.Dead);
        if (status.OldestDueAge is { } age) json.WriteNumber("oldestDueAge"u8, age.WholeMilliseconds() / 1000m);
        else json.WriteNull("oldestDueAge"u8);
    }

    public static QueueStatus ReadStatus(JsonElement status) => new(
        status.GetProperty("due"u8).GetInt64(), status.GetProperty("delayed"u8).GetInt64(),
        status.GetProperty("claimed"u8).GetInt64(), status.GetProperty("dead"u8).GetInt64(),
        status.GetProperty("oldestDueAge"u8) is { ValueKind: JsonValueKind.Number } age
            ? TimeSpan.FromMilliseconds((long)(age.GetDecimal() * 1000))
            : null);

    public static void Write(Utf8JsonWriter json, DeadLetter letter)
    {
        json.WriteString("id"u8, letter.Id);
        json.WriteString("key"u8, letter.Key);
        ValueJson.Write(json, letter.Value);
        json.WriteNumber("attempts"u8, letter.Attempts);
        json.WriteString("diedAt"u8, letter.DiedAt.UtcDateTime);
    }

    public static void Write(Utf8JsonWriter json, DeadLetterPage page)
    {
        json.WriteStartArray("jobs"u8);
        foreach (var letter in page.Letters)
        {
            json.WriteStartObject();
            Write(json, letter);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteString("cursor"u8, page.Cursor);
    }

    public static DeadLetterPage ReadDeadLetters(JsonElement page) => new(
        [.. page.GetProperty("jobs"u8).EnumerateArray().Select(ReadDeadLetter)], ValueJson.Text(page, "cursor"));

    private static DeadLetter ReadDeadLetter(JsonElement letter) => new(
        letter.GetProperty("id"u8).GetString()!, letter.GetProperty("key"u8).GetString()!, ValueJson.Read(letter)!,
        letter.GetProperty("attempts"u8).GetInt32(), letter.GetProperty("diedAt"u8).GetDateTimeOffset());
}
