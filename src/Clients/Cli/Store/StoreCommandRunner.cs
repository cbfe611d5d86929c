using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Store;

/// <summary>What every store command needs: a client, a terminal and the format of its output.</summary>
internal sealed record CommandContext(StoreClient Client, Terminal Terminal, bool Json)
{
    public TextWriter Out => Terminal.Out;

    /// <summary>
    /// Whether the command was typed at the prompt, which uses keywords instead of command-line options.
    /// </summary>
    public bool IsPrompt { get; init; }

    /// <returns>A successful answer.</returns>
    /// <exception cref="CliException">Any other result.</exception>
    public async Task<KvReply> SendAsync(
        ServerChoice servers, KvRequest request, string key, CancellationToken cancellation,
        Condition condition = default)
    {
        var reply = await Client.SendAsync(servers, request, cancellation);
        if (reply.Succeeded) return reply;
        var absent = reply.Status == 404 || (reply.Status == 412 && condition == Condition.Exists);
        throw absent ? new(ExitCode.NotFound, $"No such key: {key}") : StoreClient.FailureOf(reply);
    }
}

/// <summary>Runs one store command at the chosen servers and prints its result.</summary>
internal sealed class StoreCommandRunner(StoreClient client, Terminal terminal, bool json, bool isPrompt = false)
{
    private readonly CommandContext _context = new(client, terminal, json) { IsPrompt = isPrompt };

    /// <summary>Whether listings pause after each screen, for a user at a terminal.</summary>
    public bool Pages { get; init; }

    /// <exception cref="CliException">The command did not succeed.</exception>
    public Task RunAsync(StoreCommand command, ServerChoice servers, CancellationToken cancellation) => command switch
    {
        StoreCommand.Write write => new SingleKeyOperations(_context).WriteAsync(write, servers, cancellation),
        StoreCommand.Update update => new SingleKeyOperations(_context).UpdateAsync(update, servers, cancellation),
        StoreCommand.Push push => new SingleKeyOperations(_context).PushAsync(push.Put, servers, cancellation),
        StoreCommand.Get get => new SingleKeyOperations(_context).GetAsync(get, servers, cancellation),
        StoreCommand.Clear when client.Access.Application is not null =>
            new FolderOperations(_context, servers).ClearApplicationAsync(cancellation),
        StoreCommand.Clear => new SingleKeyOperations(_context).ClearAsync(servers, cancellation),
        StoreCommand.TimeToLive ttl =>
            new SingleKeyOperations(_context).ShowTimeToLiveAsync(ttl, servers, cancellation),
        StoreCommand.GetMany many => new MultiKeyOperations(_context).GetAsync(many, servers, cancellation),
        StoreCommand.SetMany many => new MultiKeyOperations(_context).SetAsync(many, servers, cancellation),
        StoreCommand.Transact txn => new TransactionOperation(_context).RunAsync(txn, servers, cancellation),
        StoreCommand.Keys keys => new KeyListOperation(_context, Pages).RunAsync(keys, servers, cancellation),
        StoreCommand.CountKeys count => new KeyListOperation(_context, Pages).CountAsync(count, servers, cancellation),
        StoreCommand.Take take => new KeyListOperation(_context, Pages).TakeAsync(take, servers, cancellation),
        StoreCommand.Folder folder => new FolderOperations(_context, servers).ListAsync(folder.Query, cancellation),
        StoreCommand.Measure sizes => new FolderOperations(_context, servers).MeasureAsync(sizes, cancellation),
        StoreCommand.DeleteRange keys => new FolderOperations(_context, servers).DeleteAsync(keys.Range, cancellation),
        StoreCommand.History of => new HistoryOperations(_context, servers).ShowAsync(of.Key, cancellation),
        StoreCommand.Diff diff => new HistoryOperations(_context, servers).CompareAsync(diff, cancellation),
        StoreCommand.Purge purge => new HistoryOperations(_context, servers).PurgeAsync(purge, cancellation),
        StoreCommand.Keep keep => new HistoryOperations(_context, servers).KeepAsync(keep, cancellation),
        StoreCommand.ListPolicies => new HistoryOperations(_context, servers).ListPoliciesAsync(cancellation),
        StoreCommand.EndPolicy end => new HistoryOperations(_context, servers).EndPolicyAsync(end.Prefix, cancellation),
        StoreCommand.Revert revert => new RevertOperation(_context, servers, revert).RunAsync(cancellation),
        StoreCommand.Watch watch =>
            new WatchOperation(terminal, client, json).RunAsync(watch, servers, cancellation),
        _ => throw new InvalidOperationException($"The command {command} is unknown."),
    };
}
