using System.Text;
using System.Text.Json;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Store;

/// <summary>TXN: sends the JSON of a transaction as the user wrote it, and lets the node check it.</summary>
internal sealed class TransactionOperation(CommandContext context)
{
    /// <summary>The size limit of a transaction's JSON in bytes, which matches a node's default.</summary>
    public const int Longest = 8 * 1024 * 1024;

    public const string Example =
        """{"if": [{"key": "a", "ifNoneMatch": "*"}], "then": [{"op": "put", "key": "a", "value": 1}]}""";

    /// <exception cref="CliException">It did not commit, or a comparison failed.</exception>
    public async Task RunAsync(StoreCommand.Transact command, ServerChoice servers, CancellationToken cancellation)
    {
        using var given = JsonDocument.Parse(command.Json, ValueJson.Deep);
        var lists = given.RootElement;
        var id = MayWrite(lists) ? default(PreparedOperation).ChooseIdempotencyKey() : null;
        var reply = await context.Client.SendAndCheckAsync(
            servers, TransactionRequests.Request(command.Json, id), cancellation);
        using var answer = BatchResults.Parse(reply.Body);
        var succeeded = answer.RootElement.GetProperty("succeeded").GetBoolean();
        List<(JsonElement Item, JsonElement Result)> steps =
            [.. Items(lists, succeeded ? "then" : "else").Zip(BatchResults.ResultsIn(answer))];
        if (reply.Lost is { } lost && PreparedTransaction.LeavesOpen(
            steps.Any(step => IsWrite(step.Item) && StatusOf(step.Result) < 300), succeeded,
            Items(lists, "if").All(IsOfRevision), Items(lists, "else").Any(IsWrite)))
            throw new CliException(
                ExitCode.Unknown,
                $"Outcome unknown: the transaction may still take effect ({lost}; the retry changed nothing). "
                + StoreClient.SettleAdvice);
        if (context.Json) Print.Element(context.Out, answer.RootElement);
        else foreach (var (item, result) in steps) context.Out.WriteLine(Line(item, result));
        if (succeeded) return;
        var instead = steps.Count == 0 ? "nothing was changed" : "\"else\" was carried out";
        var which = await ExplainAsync(Items(lists, "if"), servers, cancellation);
        throw new CliException(ExitCode.ConditionFailed, $"A comparison failed: {instead}.{which}");
    }

    /// <summary>
    /// Explains which comparison failed. The response does not say, so each is checked again in a read-only
    /// transaction.
    /// </summary>
    /// <returns>Empty if all hold by now, or no node answers in time.</returns>
    private async Task<string> ExplainAsync(
        IEnumerable<JsonElement> comparisons, ServerChoice servers, CancellationToken cancellation)
    {
        try
        {
            foreach (var (index, comparison) in comparisons.Index())
            {
                var key = comparison.GetProperty("key");
                var alone = $$"""{"if": [{{comparison}}], "else": [{"op": "get", "key": {{key.GetRawText()}}}]}""";
                var reply = await context.Client.SendAndCheckAsync(
                    servers, TransactionRequests.Request(Encoding.UTF8.GetBytes(alone), null), cancellation);
                using var answer = BatchResults.Parse(reply.Body);
                if (BatchResults.ResultsIn(answer).ToArray() is [var read])
                    return $" Checked again, if[{index}] fails: '{Print.Visible($"{key}")}' {State(comparison, read)}.";
            }
        }
        catch (Exception e) when (e is CliException or OperationCanceledException)
        {
            // The outcome of the transaction is known, and must be reported.
        }
        return "";
    }

    private static string State(JsonElement comparison, JsonElement read)
    {
        const string OfValue = "value:";
        if (StatusOf(read) != 200) return "does not exist";
        var wanted = comparison.TryGetProperty("ifMatch", out var match) ? $"{match}".Trim('"') : "";
        if (Condition.FromTag(wanted) is { IsBound: true })
            return IntegerValue.TryRead(ValueJson.Read(read)!, out var number) ? $"is {number}" : "is not an integer";
        if (!wanted.StartsWith(OfValue, StringComparison.Ordinal))
            return $"exists at revision {read.GetProperty("revision")}";
        var stored = Encoding.UTF8.GetString(ValueJson.Read(read)!.Bytes.Span);
        return stored == $"\"{Uri.UnescapeDataString(wanted[OfValue.Length..])}\""
            ? $"is a JSON string, whose quotes are compared too: write {OfValue}{Uri.EscapeDataString(stored)}"
            : "has another value";
    }

    private static bool MayWrite(JsonElement lists)
    {
        try
        {
            return Items(lists, "then").Concat(Items(lists, "else")).Any(IsWrite);
        }
        catch (InvalidOperationException)
        {
            return true; // a name with an unpaired surrogate, which the node reports
        }
    }

    /// <summary>
    /// Returns the objects in a transaction's "if", "then" or "else" list. Malformed parts are skipped, and left to the
    /// node to report.
    /// </summary>
    private static IEnumerable<JsonElement> Items(JsonElement lists, string name) =>
        lists.ValueKind == JsonValueKind.Object && lists.TryGetProperty(name, out var list)
        && list.ValueKind == JsonValueKind.Array
            ? list.EnumerateArray().Where(item => item.ValueKind == JsonValueKind.Object)
            : [];

    private static bool IsWrite(JsonElement item) => ValueJson.Text(item, "op") != "get";

    /// <returns>Null for a get, a push and an ack.</returns>
    private static OperationInfo? OperationOf(JsonElement item) =>
        item.TryGetProperty("op", out var op) && op.ValueKind == JsonValueKind.String
            ? OperationTable.All.FirstOrDefault(row => op.ValueEquals(row.Name))
            : null;

    private static bool IsOfRevision(JsonElement comparison) =>
        comparison.TryGetProperty("ifMatch", out var match) && long.TryParse(match.ToString().Trim('"'), out _);

    private static int StatusOf(JsonElement result) => result.GetProperty("status").GetInt32();

    private string Line(JsonElement item, JsonElement result)
    {
        if (ValueJson.Text(item, "op") == "ack") return "acknowledged";
        var (key, status) = (Print.Visible(result.GetProperty("key").GetString()!), StatusOf(result));
        if (status == 404) return $"{key}: no such key";
        if (status >= 300) return $"{key}: {ValueJson.Text(result, "detail")}";
        if (ValueJson.Text(item, "op") == "push") return $"{key}: pushed";
        if (OperationOf(item) is not { } operation)
            return $"{key} = {Show(ValueJson.Read(result)!)}  (revision {result.GetProperty("revision")})";
        var done = ResultJson.Read(result, operation, isCreated: status == 201);
        return operation.Returns switch
        {
            Returns.Nothing => $"{key}: deleted",
            Returns.Value => $"{key}: deleted, was {Show(done.Value!)}",
            Returns.Number => $"{key}: {operation.NumberName} {done.Number}, revision {done.Revision}",
            Returns.Expiry => $"{key}: touched, revision {done.Revision}",
            _ => $"{key}: {(done.Created ? "created" : "replaced")}, revision {done.Revision}",
        };

        string Show(Value value) => BinaryMark.Value(context.Terminal, key, value);
    }
}
