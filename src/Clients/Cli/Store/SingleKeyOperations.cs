using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Store;

/// <summary>Commands on one key, and CLEAR.</summary>
internal sealed class SingleKeyOperations(CommandContext context)
{
    /// <summary>How often an update reads and writes before it gives up on a key that keeps changing.</summary>
    private const int UpdateRounds = 100;

    public async Task WriteAsync(StoreCommand.Write write, ServerChoice servers, CancellationToken cancellation)
    {
        var (key, change, operation) = (write.Key, write.Change, write.Change.Operation);
        var request = KeyRequests.Change(
            new(operation.Deletes ? KeyArgument.Existing(key) : KeyArgument.Parse(key), change));
        var removal = operation is { Deletes: true, Returns: Returns.Value } ? new Removal(context) : null;
        Task<KvReply> SendAsync(CancellationToken until) =>
            context.SendAsync(servers, request, key, until, change.Condition);
        cancellation.ThrowIfCancellationRequested();
        KvReply reply;
        try
        {
            reply = await (removal?.SendAsync(SendAsync, cancellation) ?? SendAsync(cancellation));
        }
        catch (CliException e) when (e is { Code: ExitCode.ConditionFailed, Revision: not null }
            && change.Condition.Kind == ConditionKind.Value)
        {
            throw await WithHintAsync(e, key, stored => ConditionHint(stored, change.Condition), servers, cancellation);
        }
        catch (CliException e) when (e.ProblemType == "not-a-number")
        {
            throw await WithHintAsync(e, key, stored => IntegerHint.Of(stored.Span), servers, cancellation);
        }
        if (operation.Returns == Returns.Nothing)
        {
            if (context.Json) Print.Deleted(context.Out, key);
            else context.Out.WriteLine("deleted");
            return;
        }
        using var answer = JsonDocument.Parse(reply.Body, ValueJson.Deep);
        var result = ResultJson.Read(answer.RootElement, operation, isCreated: reply.Status == 201);
        if (removal is not null && result.Value is { } removed) removal.Show(key, removed, Show);
        else Show();

        void Show()
        {
            if (write.Raw && result.Value is { } raw) WriteRaw(raw.Bytes);
            else if (!context.Json) PrintResult(change, result);
            else if (operation.Returns == Returns.Revision)
                Print.Set(context.Out, key, result.Revision, result.Created);
            else Print.Element(context.Out, answer.RootElement);
        }
    }

    /// <summary>Reads the key's expiry and media type, and writes the value with them by compare-and-set.</summary>
    public async Task UpdateAsync(StoreCommand.Update update, ServerChoice servers, CancellationToken cancellation)
    {
        var put = update.Put;
        var ttl = put.Change.TimeToLive.WholeMilliseconds();
        if (update.Untyped is null && ttl != 0)
        {
            await WriteAsync(put, servers, cancellation);
            return;
        }
        for (var round = 0; round < UpdateRounds; round++)
        {
            var current = await ReadForUpdateAsync(put, servers, cancellation);
            var change = OperationTable.Put.NewChange(
                Condition.At(current.Revision!.Value),
                update.Untyped is { } content ? WithTypeOf(current, content) : put.Change.Value,
                ttl: ttl,
                expiresAt: ttl == 0 ? current.ExpiresAt?.ToUnixTimeMilliseconds() ?? 0 : 0);
            try
            {
                await WriteAsync(put with { Change = change }, servers, cancellation);
                return;
            }
            catch (CliException e) when (e.Code == ExitCode.ConditionFailed)
            {
                // The key has changed since it was read.
            }
        }
        throw new CliException(
            ExitCode.Unavailable, "Too many concurrent changes of this key. Nothing was changed; try again.");
    }

    public async Task PushAsync(StoreCommand.Write put, ServerChoice servers, CancellationToken cancellation)
    {
        var prefix = Prefix.Of(put.Key);
        if (SequenceKeys.ProblemOf(prefix) is { } problem) throw CliException.Usage(problem);
        if (put.Change.Condition != default)
            throw CliException.Usage("PUSH takes no condition: its key is always new.");
        var request = KeyRequests.Push(new(KeyArgument.Parse(prefix), put.Change));
        var reply = await context.Client.SendAndCheckAsync(servers, request, cancellation);
        using var answer = JsonDocument.Parse(reply.Body);
        if (context.Json) Print.Element(context.Out, answer.RootElement);
        else ValueOutput.WriteText(context.Terminal, answer.RootElement.GetProperty("key").GetString()!);
    }

    public async Task GetAsync(StoreCommand.Get get, ServerChoice servers, CancellationToken cancellation)
    {
        var bytes = !context.Json || get.Raw || get.File is not null;
        var key = KeyArgument.Existing(get.Key);
        if (get is { Revision: not null, Consistency: Consistency.Settled })
            throw CliException.Usage("--settled reads the current value: leave out --revision.");
        var reply = await (get.Revision is { } revision
            ? context.Client.SendAndCheckAsync(servers, HistoryRequests.Get(key, revision, raw: bytes), cancellation)
            : context.SendAsync(servers, KeyRequests.Get(key, raw: bytes, get.Consistency), get.Key, cancellation));
        if (get.File is { } file) await SaveAsync(get.Key, reply, file, cancellation);
        else if (get.Raw) WriteRaw(reply.Body);
        else if (!bytes) context.Out.WriteLine(Print.OneLine(Encoding.UTF8.GetString(reply.Body.Span)));
        else PrintValue(
            reply.Body, reply.ContentType,
            $"{(context.IsPrompt ? "'GET key > file'" : "--raw")} writes them unchanged");
    }

    public async Task ShowTimeToLiveAsync(
        StoreCommand.TimeToLive command, ServerChoice servers, CancellationToken cancellation)
    {
        var request = KeyRequests.Get(KeyArgument.Existing(command.Key), raw: false);
        var reply = await context.SendAsync(servers, request, command.Key, cancellation);
        using var answer = JsonDocument.Parse(reply.Body, ValueJson.Deep);
        var expires = ValueJson.ExpiryOf(answer.RootElement);
        var clock = new StoreClock(context.Client, servers, context.Terminal.Time);
        var left = await clock.UntilAsync(expires, cancellation);
        var seconds = left is { } span ? Math.Max(0, Math.Round(span.TotalSeconds, 1)) : (double?)null;
        if (context.Json) Print.TimeToLive(context.Out, command.Key, seconds, expires);
        else context.Out.WriteLine(
            seconds is null ? "never expires" : string.Create(CultureInfo.InvariantCulture, $"{seconds} s"));
    }

    public async Task ClearAsync(ServerChoice servers, CancellationToken cancellation)
    {
        await context.Client.SendAndCheckAsync(servers, KeyRequests.Clear(), cancellation);
        context.Out.WriteLine(context.Json ? "{\"cleared\":true}" : "cleared");
    }

    /// <exception cref="CliException">The key is absent, or the user's condition does not hold.</exception>
    private async Task<KvReply> ReadForUpdateAsync(
        StoreCommand.Write put, ServerChoice servers, CancellationToken cancellation)
    {
        var condition = put.Change.Condition;
        KvReply current;
        try
        {
            var get = KeyRequests.Get(KeyArgument.Parse(put.Key), raw: true);
            current = await context.SendAsync(servers, get, put.Key, cancellation);
        }
        catch (CliException e) when (e.Code == ExitCode.NotFound && condition != Condition.Exists)
        {
            throw new CliException(ExitCode.ConditionFailed, "The condition failed: the key does not exist.");
        }
        var revision = current.Revision!.Value;
        if (condition.HoldsFor(new(current.Body, Value.Binary), revision)) return current;
        var isOfValue = condition.Kind == ConditionKind.Value;
        var failed = new CliException(
            ExitCode.ConditionFailed,
            $"The condition failed: {(isOfValue ? "the value differs" : $"the key is at revision {revision}")}.")
        {
            Revision = revision,
        };
        throw isOfValue
            ? await WithHintAsync(failed, put.Key, stored => ConditionHint(stored, condition), servers, cancellation)
            : failed;
    }

    private Value WithTypeOf(KvReply current, Content content)
    {
        try
        {
            var value = content.As(current.ContentType ?? Value.Binary).ToValue();
            return KeptType.ProblemOf(value.ContentType, value.Bytes.Span, isText: !content.IsFile) is { } problem
                ? throw CliException.Usage(problem)
                : value;
        }
        catch (CliException e)
        {
            throw CliException.Usage(
                $"{e.Message} The key keeps its media type, unless you give another with "
                + $"{(context.IsPrompt ? "TYPE" : "--type")}.");
        }
    }

    /// <summary>Reads the value that made a change fail, and adds a hint about it to the error.</summary>
    /// <returns>The original error if there is no hint, or no node answers in time.</returns>
    private async Task<CliException> WithHintAsync(
        CliException error, string key, Func<ReadOnlyMemory<byte>, string?> hintOf, ServerChoice servers,
        CancellationToken cancellation)
    {
        try
        {
            var get = KeyRequests.Get(KeyArgument.Existing(key), raw: true);
            if (hintOf((await context.SendAsync(servers, get, key, cancellation)).Body) is { } hint)
                return new(error.Code, $"{error.Message} {hint}") { Revision = error.Revision };
        }
        catch (Exception e) when (e is CliException or OperationCanceledException or JsonException
            or InvalidOperationException)
        {
            // The outcome of the change is known, and must be reported.
        }
        return error;
    }

    /// <summary>
    /// Returns a hint if a value condition failed because of a difference that is easy to miss, such as a trailing line
    /// break.
    /// </summary>
    /// <exception cref="JsonException">There is no hint, and the value is not JSON.</exception>
    private string? ConditionHint(ReadOnlyMemory<byte> stored, Condition failed)
    {
        if (!Utf8.IsValid(stored.Span)) return null;
        var text = Encoding.UTF8.GetString(stored.Span);
        if (text.EndsWith('\n') && failed == Condition.ValueEquals(text.TrimEnd('\r', '\n')))
            return "The value ends with a line break, which is compared too.";
        using var json = JsonDocument.Parse(stored);
        return json.RootElement.ValueKind == JsonValueKind.String
            && failed == Condition.ValueEquals(json.RootElement.GetString()!)
                ? "The value is a JSON string, whose quotes are compared too: write "
                    + $"{(context.IsPrompt ? "IFEQ" : "--if-value")} '{text.Replace("'", "'\"'\"'")}'."
                : null;
    }

    private void PrintResult(Change change, WriteResult.Committed result)
    {
        if (result.Value is { } value) PrintValue(value.Bytes, value.ContentType);
        else context.Out.WriteLine(change.Operation.Returns switch
        {
            Returns.Number => result.Number?.ToString(CultureInfo.InvariantCulture),
            Returns.Expiry when change.TimeToLive == TimeSpan.Zero => $"never expires, revision {result.Revision}",
            Returns.Expiry =>
                $"expires in {Seconds.Text(change.TimeToLive.TotalSeconds)} s, revision {result.Revision}",
            _ => $"{(result.Created ? "created" : "replaced")}, revision {result.Revision}",
        });
    }

    private async Task SaveAsync(string key, KvReply reply, string file, CancellationToken cancellation)
    {
        await FileValue.WriteAsync(file, reply.Body, cancellation);
        var output = Devices.Has(file) ? Devices.KeepMessagesOut(context.Terminal, file).Out : context.Out;
        if (context.Json) Print.Saved(output, key, file, reply.Body.Length);
        else output.WriteLine($"{reply.Body.Length} bytes written to {Print.Visible(file)}");
    }

    private void WriteRaw(ReadOnlyMemory<byte> bytes) => ValueOutput.WriteRaw(context.Terminal, bytes);

    /// <inheritdoc cref="ValueOutput.Write"/>
    public void PrintValue(ReadOnlyMemory<byte> bytes, string? type, string? advice = null) =>
        ValueOutput.Write(context.Terminal, bytes, type, context.IsPrompt, advice);
}
