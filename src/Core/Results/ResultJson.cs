using System.Text.Json;

namespace OrleansKv;

/// <summary>Writes and reads the result of a committed change as JSON. The operation determines the members.</summary>
internal static class ResultJson
{
    public static void Write(Utf8JsonWriter json, Key key, OperationInfo operation, WriteResult.Committed committed)
    {
        json.WriteString("key"u8, key.Text);
        if (operation.Returns == Returns.Number && committed.Number is { } number)
            json.WriteNumber(operation.NumberName, number);
        if (committed.Value is { } value) ValueJson.Write(json, value);
        json.WriteNumber("revision"u8, committed.Revision);
        if (operation.Returns == Returns.Expiry && committed.Number is > 0 and var expiry)
            ValueJson.WriteExpiry(json, DateTimeOffset.FromUnixTimeMilliseconds(expiry));
    }

    public static WriteResult.Committed Read(JsonElement result, OperationInfo operation, bool isCreated)
    {
        var revision = result.TryGetProperty("revision"u8, out var given) ? given.GetInt64() : 0;
        return operation.Returns switch
        {
            Returns.Number when result.TryGetProperty(operation.NumberName, out var number) =>
                new(revision, isCreated, number.GetInt64()),
            Returns.Expiry => new(revision, isCreated, ValueJson.ExpiryOf(result)?.ToUnixTimeMilliseconds() ?? 0),
            Returns.Value => new(revision, isCreated) { Value = ValueJson.Read(result) },
            _ => new(revision, isCreated),
        };
    }
}
