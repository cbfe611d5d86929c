using System.Text.Json;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Store;

/// <summary>The commands that list the keys of a range, count them, or take the first one.</summary>
internal sealed class KeyListOperation(CommandContext context, bool pages)
{
    private const string More = "-- more: space or Enter; q quits --";

    public async Task RunAsync(StoreCommand.Keys command, ServerChoice servers, CancellationToken cancellation)
    {
        var printed = 0;
        // One more than the limit shows whether there are more.
        var query = ListQuery.Of(command.Range, (int)Math.Min(command.Limit + 1L ?? Limits.PageKeys, Limits.PageKeys));
        await foreach (var page in context.Client.PagesAsync(servers, query, values: false, cancellation))
        {
            foreach (var key in KeyListing.EntriesOf(page))
            {
                if (printed == command.Limit) ReportMore(command.Limit.Value);
                if (printed == command.Limit || (IsFull(printed) && !await WantsMoreAsync(cancellation))) return;
                Print.Key(context.Terminal, key, context.Json);
                printed++;
            }
        }
        if (printed == 0 && Prefix.Advice(query.Prefix) is { } advice) context.Terminal.Error.WriteLine(advice);
    }

    public async Task CountAsync(StoreCommand.CountKeys command, ServerChoice servers, CancellationToken cancellation)
    {
        var query = ListQuery.Of(command.Range, Limits.PageKeys) with { Mode = ListMode.Count };
        var count = 0L;
        await foreach (var page in context.Client.PagesAsync(servers, query, values: false, cancellation))
            count += KeyListing.CountOf(page);
        if (context.Json) Print.Json(context.Out, json => json.WriteNumber("count", count));
        else context.Out.WriteLine(count);
    }

    /// <summary>
    /// Deletes the first key of a range and prints it. It reads first and then deletes at that revision, so the value
    /// is known even if the response is lost, and the delete can be retried.
    /// </summary>
    public async Task TakeAsync(StoreCommand.Take command, ServerChoice servers, CancellationToken cancellation)
    {
        var query = ListQuery.Of(command.Range, 1);
        // A node's choice of the next key skips sequences with longer names, but a pattern such as q1* asks for them.
        var wantsLongerNames = command.IsPattern && query.Prefix is [.., not ('/' or ':')]
            && !SequenceKeys.Heads.StartsWith(query.Prefix, StringComparison.Ordinal);
        if (!wantsLongerNames) query = query with { Mode = ListMode.Next };
        for (var isContended = true; isContended;)
        {
            isContended = false;
            await foreach (var page in context.Client.PagesAsync(servers, query, values: true, cancellation))
            {
                if (KeyListing.EntriesOf(page).ToArray() is not [var entry]) continue;
                if (!command.IsPattern) RefuseLongerName(query.Prefix, entry.GetProperty("key").GetString()!);
                isContended = !await TryTakeAsync(entry, servers, cancellation);
                if (isContended) break;
                return;
            }
        }
        throw new CliException(ExitCode.NotFound, "There is no key to take.");
    }

    /// <summary>Refuses a key that may belong to another queue: the prefix mail-2 also matches mail-2-eu/1.</summary>
    private static void RefuseLongerName(string prefix, string key)
    {
        var name = SequenceKeys.PrefixOfEntry(key) ?? key;
        if (prefix is not [.., var last] || !char.IsLetterOrDigit(last) || name.Length <= prefix.Length
            || name[prefix.Length] is '/' or ':') return;
        throw CliException.Usage(
            $"Nothing was taken: the prefix '{prefix}' ends in the middle of a name, so '{key}' may belong to another "
            + $"queue. End the prefix of a queue with '/', or write '{prefix}*' if you mean all such keys.");
    }

    /// <returns>False if another worker was first.</returns>
    private async Task<bool> TryTakeAsync(JsonElement entry, ServerChoice servers, CancellationToken cancellation)
    {
        var (key, revision, value, _) = KeyListing.Entry(entry);
        var removal = new Removal(context);
        cancellation.ThrowIfCancellationRequested();
        try
        {
            var delete = KeyRequests.Change(new(Key.Existing(key), Change.Delete(default, revision)));
            var reply = await removal.SendAsync(
                until => context.Client.SendAsync(servers, delete, until), cancellation);
            if (reply.Status is 404 or 412) return false;
            if (!reply.Succeeded) throw StoreClient.FailureOf(reply);
        }
        catch (CliException e) when (e.RetryFailedCondition)
        {
            return false;
        }
        catch (Exception e) when (e is CliException { Code: ExitCode.Unknown } or OperationCanceledException)
        {
            removal.Show(key, value!, Show, isCertain: false); // it may exist nowhere else
            throw;
        }
        removal.Show(key, value!, Show);
        return true;

        void Show()
        {
            Print.Key(context.Terminal, entry, context.Json);
            if (!context.Json) new SingleKeyOperations(context).PrintValue(value!.Bytes, value.ContentType);
        }
    }

    private bool IsFull(int printed) =>
        pages && printed > 0 && printed % Math.Max(1, context.Terminal.Height - 1) == 0;

    private void ReportMore(int limit) => context.Terminal.Error.WriteLine(
        $"(more than {limit} keys: use a longer prefix, or a higher --limit)");

    /// <returns>False if the user quits.</returns>
    private async Task<bool> WantsMoreAsync(CancellationToken cancellation)
    {
        context.Out.Write(More);
        try
        {
            using var keys = context.Terminal.KeysAsInput();
            while (true)
            {
                if (await context.Terminal.Keyboard.NextAsync(cancellation) is not { } key) continue;
                if (key.Key is ConsoleKey.Enter or ConsoleKey.Spacebar or ConsoleKey.PageDown) return true;
                var control = key.Modifiers.HasFlag(ConsoleModifiers.Control);
                if (key.Key is ConsoleKey.Q or ConsoleKey.Escape) return false;
                if (control && key.Key is ConsoleKey.C or ConsoleKey.D) return false;
            }
        }
        finally
        {
            context.Out.Write(Ansi.Row("", 0));
        }
    }
}
