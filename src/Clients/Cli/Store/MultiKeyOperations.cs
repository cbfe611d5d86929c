using System.Text.Json;
using OrleansKv.Cli.Http;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Store;

/// <summary>MGET and MSET: many operations in one request, each with its own result.</summary>
internal sealed class MultiKeyOperations(CommandContext context)
{
    public Task GetAsync(StoreCommand.GetMany command, ServerChoice servers, CancellationToken cancellation) =>
        RunAsync(
            command.Names, key => new BatchOperation.Get(KeyArgument.Existing(key).Text),
            PrintValue, servers, cancellation);

    public Task SetAsync(StoreCommand.SetMany command, ServerChoice servers, CancellationToken cancellation) =>
        RunAsync(
            command.Pairs, pair => new BatchOperation.Set(KeyArgument.Parse(pair.Key).Text, pair.Value.ToValue()),
            PrintSet, servers, cancellation);

    /// <summary>Sends an operation for each item, in batches, and prints every result.</summary>
    /// <exception cref="CliException">One failed; it has the exit code of the first that did.</exception>
    private async Task RunAsync<T>(
        IReadOnlyList<T> items, Func<T, BatchOperation> operation,
        Action<string, JsonElement> print, ServerChoice servers, CancellationToken cancellation)
    {
        var code = ExitCode.Ok;
        var sender = new BatchSender(async request =>
            new RetryResult<KvReply>.Answered(await context.Client.SendAsync(servers, request, cancellation)));
        foreach (var batch in items.Chunk(OptionChecks.BatchOperations))
            await sender.SendAsync([.. batch.Select(item => operation(item).Prepare())], ShowAll);
        if (code != ExitCode.Ok) throw new CliException(code, "");

        void ShowAll(PreparedOperation[] part, RetryResult<KvReply> ended)
        {
            var reply = ((RetryResult<KvReply>.Answered)ended).Reply;
            if (!reply.Succeeded) throw StoreClient.FailureOf(reply);
            using var answer = BatchResults.Parse(reply.Body);
            foreach (var (sent, result) in part.Zip(BatchResults.ResultsIn(answer)))
            {
                var one = Show(sent.Key.Text, result, reply.Lost, print);
                if (code == ExitCode.Ok) code = one;
            }
        }
    }

    /// <param name="lost">How the answer to an earlier attempt was lost; null: none was.</param>
    /// <returns>The exit code of this one result.</returns>
    private int Show(string key, JsonElement result, string? lost, Action<string, JsonElement> print)
    {
        var status = result.GetProperty("status").GetInt32();
        if (status is < 200 or >= 300) return ShowFailure(key, status, result, lost);
        if (context.Json) Print.Element(context.Out, result);
        else print(key, result);
        return ExitCode.Ok;
    }

    private int ShowFailure(string key, int status, JsonElement result, string? lost)
    {
        var code = lost is null
            ? StoreClient.ExitCodeOf(status, ProblemText.ShortType(ValueJson.Text(result, "type")))
            : ExitCode.Unknown;
        var why = code == ExitCode.NotFound
            ? $"No such key: {key}"
            : ValueJson.Text(result, "detail") ?? ValueJson.Text(result, "title") ?? $"status {status}";
        if (lost is not null)
            why = $"it may have been stored ({lost}; the retry was refused: {why.TrimEnd('.')}). "
                + StoreClient.SettleAdvice;
        if (context.Json) Print.Failed(context.Out, key, status, code, why);
        // The JSON result has no line number, so a script also gets an error that does.
        if (!context.Json || context.Terminal.ScriptLine() is not null)
            Print.Error(
                context.Terminal, new(code, Print.Visible(code == ExitCode.NotFound ? why : $"{key}: {why}")),
                context.Json);
        return code;
    }

    private void PrintValue(string key, JsonElement result) =>
        context.Out.WriteLine(
            $"{Print.Visible(key)} = {BinaryMark.Value(context.Terminal, key, ValueJson.Read(result)!)}");

    private void PrintSet(string key, JsonElement result)
    {
        var done = result.GetProperty("status").GetInt32() == 201 ? "created" : "replaced";
        context.Out.WriteLine($"{Print.Visible(key)}: {done}, revision {result.GetProperty("revision")}");
    }
}
