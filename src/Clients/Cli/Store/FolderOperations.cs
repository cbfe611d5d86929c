using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Store;

/// <summary>Lists, searches and measures folders; deletes a range or an application.</summary>
internal sealed class FolderOperations(CommandContext context, ServerChoice servers)
{
    private long _deleted;
    private bool _hasLostAnswer;

    private TextWriter Error => context.Terminal.Error;

    private string Deleted => $"{(_hasLostAnswer ? "at least " : "")}{Print.Count(_deleted, "key")}";

    public Task ListAsync(FolderQuery query, CancellationToken cancellation) => ForEachAsync(query, entry =>
    {
        if (context.Json) Print.Json(context.Out, entry.WriteMembers);
        else context.Out.WriteLine(NameOf(entry));
    }, cancellation);

    /// <summary>
    /// 'du': prints the largest folders and keys, and the total. Only the largest entries are kept in memory.
    /// </summary>
    public async Task MeasureAsync(StoreCommand.Measure command, CancellationToken cancellation)
    {
        var (largest, entries) = (new PriorityQueue<FolderEntry, (long?, long)>(), 0L);
        var (total, others) = (new FolderEntry("total", true, 0, 0), new FolderEntry("", true, 0, 0));
        await ForEachAsync(command.Query with { Sizes = true }, entry =>
        {
            total = total.Plus(entry);
            largest.Enqueue(entry, (entry.Bytes, -entries++));
            if (largest.Count > command.Limit) others = others.Plus(largest.Dequeue());
        }, cancellation);
        var rows = largest.UnorderedItems.OrderByDescending(row => row.Priority).Select(row => row.Element).ToList();
        if (context.Json)
        {
            foreach (var row in rows) Print.Json(context.Out, row.WriteMembers);
            var history = total.HistoryBytes > 0 ? $",\"historyBytes\":{total.HistoryBytes}" : "";
            context.Out.WriteLine(
                $$"""{"entries":{{entries}},"keys":{{total.Keys}},"bytes":{{total.Bytes}}{{history}}}""");
            return;
        }
        if (entries > rows.Count) rows.Add(others with { Name = $"({entries - rows.Count:N0} more)" });
        context.Out.WriteLine($"{"Size",10}{History("History")} {"Keys",11}");
        foreach (var row in rows.Append(total))
            context.Out.WriteLine(
                $"{Print.Size(row.Bytes),10}{History(Print.Size(row.HistoryBytes))} {row.Keys,11:N0}  {NameOf(row)}");
        if (command.Query.Prefix == "" && context.Client.Access.Application is null
            && await new ApplicationKeys(context.Client, servers).NamesAsync(cancellation, withHistories: true)
                is [_, ..] names)
            Error.WriteLine($"Applications are not included. Add --application for: {string.Join(", ", names)}.");

        string History(string cell) => total.HistoryBytes > 0 ? $" {cell,10}" : "";
    }

    public async Task DeleteAsync(KeyRange range, CancellationToken cancellation)
    {
        await DeleteAsync(walk => walk.DeleteAllAsync(range, deleted => _deleted = deleted, cancellation));
        if (_deleted == 0 && !_hasLostAnswer) Prefix.RefuseUnmatchedPattern(range.Prefix);
        context.Out.WriteLine(context.Json ? $$"""{"deleted":{{_deleted}}}""" : $"deleted {Deleted}");
        if (_deleted == 0 && Prefix.Advice(range.Prefix) is { } advice)
            Print.Warning(context.Terminal, advice, context.Json);
    }

    /// <summary>
    /// Deletes all keys of an application. Unlike a range delete, this includes sequence counters (heads) and
    /// histories.
    /// </summary>
    public async Task ClearApplicationAsync(CancellationToken cancellation)
    {
        var pages = context.Client.PagesAsync(servers, new("", null, Limits.PageKeys), values: false, cancellation);
        await DeleteAsync(async walk =>
        {
            await foreach (var page in pages)
            {
                var (deleted, _, failure) = await walk.DeleteEachAsync(
                    [.. KeyListing.EntriesOf(page).Select(entry => KeyListing.Entry(entry).Key)], cancellation);
                _deleted += deleted;
                failure?.OrThrow("");
            }
        });
        await new HistoryOperations(context, servers).PurgeClearedAsync(cancellation);
        context.Out.WriteLine(context.Json ? $$"""{"cleared":true,"deleted":{{_deleted}}}""" : $"deleted {Deleted}");
    }

    private string NameOf(FolderEntry entry) => context.Terminal.OutputIsTerminal ? Print.Name(entry.Name) : entry.Name;

    private async Task DeleteAsync(Func<FolderPages, Task> delete)
    {
        await using var progress = new BulkProgress(context.Terminal, "deleted", 0);
        if (!context.Json) progress.Every(null, () => (_deleted, 0));
        try
        {
            await WalkAsync(delete);
        }
        catch (OperationCanceledException)
        {
            throw Stopped(ExitCode.Interrupted, "Interrupted");
        }
        catch (CliException e) when (_deleted > 0 || e.Code == ExitCode.Unknown)
        {
            throw Stopped(e.Code, e.Message.TrimEnd('.'));
        }

        CliException Stopped(int code, string why) => new(
            code, $"{why}. Deleted at least {Print.Count(_deleted, "key")}; run the command again for the rest.");
    }

    private Task ForEachAsync(FolderQuery query, Action<FolderEntry> use, CancellationToken cancellation) =>
        WalkAsync(async walk =>
        {
            if (query.Problem is { } problem) throw CliException.Usage(problem);
            await foreach (var entry in walk.EntriesAsync(query, cancellation)) use(entry);
        });

    /// <summary>Turns the exceptions of the .NET client into exit codes.</summary>
    private async Task WalkAsync(Func<FolderPages, Task> run)
    {
        try
        {
            await run(new HttpFolders(async (request, cancellation) =>
            {
                var reply = await context.Client.SendAsync(servers, request, cancellation);
                _hasLostAnswer |= reply.Lost is not null;
                return new RetryResult<KvReply>.Answered(reply);
            }));
        }
        catch (KeyValueException e)
        {
            var code = e is RequestRefusedException ? ExitCode.Usage
                : e is OutcomeUnknownException ? ExitCode.Unknown
                : ExitCode.Unavailable;
            throw new CliException(code, e.Message);
        }
    }
}
