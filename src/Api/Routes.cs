using OrleansKv.Api.Backups;
using OrleansKv.Api.Batches;
using OrleansKv.Api.Console;
using OrleansKv.Api.Docs;
using OrleansKv.Api.History;
using OrleansKv.Api.Keys;
using OrleansKv.Api.Listing;
using OrleansKv.Api.Queues;
using OrleansKv.Api.Security;
using OrleansKv.Api.Watching;

namespace OrleansKv.Api;

/// <summary>Every route, with the role that it needs, how it is admitted, and its handler.</summary>
internal sealed class Routes
{
    private const string Get = "GET, HEAD", Post = "POST", Delete = "DELETE", Any = "*";
    private const string Clear = "clear";

    private readonly Dictionary<string, Route[]> _byPath;

    /// <summary>The routes whose paths end with "*", grouped by path, the longest first.</summary>
    private readonly Route[][] _byPrefix;

    public Routes(
        KeyEndpoint keys, ListEndpoint listing, WatchEndpoint watch, NodeEndpoint node, WriteEndpoint writes,
        BatchEndpoint batches, BackupEndpoint backups, DocsEndpoint docs, ConsoleEndpoint console,
        TokenEndpoint tokens, MetricsEndpoint metrics, TakeEndpoint takes, PushEndpoint pushes,
        TransactionEndpoint transactions, FolderEndpoint folders, HistoryEndpoint histories, PolicyEndpoint policies,
        RestoreEndpoint restores, Commands commands, ClaimEndpoint claims, JobEndpoint jobs, QueueEndpoint queues)
    {
        Route[] ofKeys =
        [
            new(Get, "*", Role.Read, keys.AnswerAsync, KeysIn.Path),
            new(Any, "*", Role.Write, keys.AnswerAsync, KeysIn.Path),
            new(Get, "_/key", Role.Read, keys.AnswerNamedAsync, KeysIn.NameParameter),
            new(Any, "_/key", Role.Write, keys.AnswerNamedAsync, KeysIn.NameParameter),
            new(Any, "_/*", Role.Admin, keys.AnswerReservedAsync),
            new(Post, Clear, Role.Admin, commands.Once(writes.ClearAsync)),
            new(Post, "_/batch", Role.Read, batches.AnswerAsync), // each operation is authorized separately
            new(Post, "_/txn", Role.Read, transactions.AnswerAsync), // likewise, in both branches
            new(Get, "_/keys", Role.Read, listing.AnswerAsync, KeysIn.PrefixParameter),
            new(Get, "_/folder", Role.Read, folders.ReadAsync, KeysIn.PrefixParameter),
            new(Post, "_/delete", Role.Write, commands.Once(folders.DeleteAsync), KeysIn.PrefixParameter),
            new(Post, "_/push", Role.Write, pushes.AnswerAsync, KeysIn.PrefixParameter),
            new(Post, "_/take", Role.Write, takes.AnswerAsync, KeysIn.PrefixParameter),
            new(Post, "_/claim", Role.Write, claims.AnswerAsync, KeysIn.PrefixParameter),
            new(Post, "_/ack", Role.Write, jobs.For(JobAction.Ack)), // the engine authorizes a receipt by its queue
            new(Post, "_/nack", Role.Write, jobs.For(JobAction.Nack)),
            new(Post, "_/extend", Role.Write, jobs.For(JobAction.Extend)),
            new(Get, "_/queue", Role.Read, queues.StatusAsync, KeysIn.PrefixParameter),
            new(Get, "_/dead", Role.Read, queues.DeadLettersAsync, KeysIn.PrefixParameter),
            new(Delete, "_/dead", Role.Write, jobs.For(JobAction.DeleteDead), KeysIn.PrefixParameter),
            new(Post, "_/dead/retry", Role.Write, jobs.For(JobAction.RetryDead), KeysIn.PrefixParameter),
            new(Get, "_/watch", Role.Read, watch.AnswerAsync, KeysIn.PrefixParameter) { IsAlwaysAdmitted = true },
            new(Get, "_/history", Role.Read, histories.ReadAsync, KeysIn.NameParameter),
            new(Delete, "_/history", Role.Admin, commands.Once(histories.PurgeAsync), KeysIn.NameParameter),
            new(Get, "_/histories", Role.Read, histories.ListAsync, KeysIn.PrefixParameter),
            new(Delete, "_/histories", Role.Admin, commands.Once(histories.PurgeAllAsync), KeysIn.PrefixParameter),
            new(Get, "_/history/policies", Role.Read, policies.ListAsync), // those whose keys the caller may read
            new("PUT", "_/history/policies", Role.Admin, commands.Once(policies.SetAsync), KeysIn.PrefixParameter)
            {
                TakesPattern = true,
            },
            new(Delete, "_/history/policies", Role.Admin, commands.Once(policies.EndAsync), KeysIn.PrefixParameter)
            {
                TakesPattern = true,
            },
            new(Get, "_/backup", Role.Read, backups.PageAsync, KeysIn.PrefixParameter),
            new(Post, "_/backup", Role.Read, node.ReportBackupAsync, KeysIn.All),
            new(Post, "_/floor", Role.Admin, writes.RaiseFloorAsync) { ComesInRuns = true },
            new(Post, "_/restore", Role.Admin, backups.RestoreAsync) { ComesInRuns = true },
            new(Get, "_/restores", Role.Read, restores.ListAsync, KeysIn.All),
            new(Post, "_/restores", Role.Admin, restores.BeginAsync, KeysIn.All),
            new(Delete, "_/restores", Role.Admin, restores.EndAsync, KeysIn.All),
        ];
        Route[] ofNode =
        [
            new(Get, "", Role.None, NodeEndpoint.GreetAsync),
            new(Get, "_/docs", Role.None, docs.PageAsync),
            new(Get, "_/openapi.json", Role.None, DocsEndpoint.DocumentAsync),
            new(Get, "_/tokens", Role.Admin, tokens.ListAsync),
            new(Post, "_/tokens", Role.Admin, tokens.CreateAsync),
            new(Delete, "_/tokens", Role.Admin, commands.Once(tokens.RevokeAsync)),
            new(Post, "_/verify", Role.Admin, node.VerifyAsync),
        ];
        Route[] monitoring =
        [
            new(Get, NodeEndpoint.Live, Role.None, NodeEndpoint.LiveAsync),
            new(Get, "_/health/ready", Role.None, node.ReadyAsync),
            new(Get, "_/metrics", Role.Read, metrics.AnswerAsync),
            new(Get, "_/cluster", Role.Read, node.ClusterAsync),
            new(Post, "_/cluster", Role.Admin, commands.Once(node.ChangeAsync)) { WorksWithoutMajority = true },
            // The console's files need no token, because it is the console that prompts for one.
            .. ConsoleEndpoint.Paths.Select(path => new Route(Get, path, Role.None, ConsoleEndpoint.SendAsync)),
        ];
        Route[] all =
        [
            .. ofKeys.Select(row => row with { IsForApplications = true }),
            .. ofNode.Select(row => row with { IsAlwaysAdmitted = true }),
            .. monitoring.Select(row => row with { IsAlwaysAdmitted = true, IsMonitoring = true }),
            new(Get, "_/apps", Role.Read, listing.ApplicationsAsync, KeysIn.All),
            new(Get, "_/ui/*", Role.Read, console.RelayAsync) { IsMonitoring = true },
        ];
        var paths = all.GroupBy(row => row.Path, (_, rows) => rows.ToArray())
            .ToLookup(rows => rows[0].Path is [.., '*']);
        _byPath = paths[false].ToDictionary(rows => rows[0].Path);
        _byPrefix = [.. paths[true].OrderByDescending(rows => rows[0].Path.Length)];
    }

    /// <summary>Finds the route for a request.</summary>
    /// <param name="isOfApplication">Whether the path came after /_/apps/{name}/.</param>
    public Route Find(string method, string path, QueryText query, bool isOfApplication)
    {
        // "/clear" and "/" are endpoints for some requests, and are treated as key names for the others.
        var isKey = path == Clear
            ? method != Post || query.Has(WriteEndpoint.Op)
            : path.Length == 0 && method is "PUT" or "DELETE";
        if (!isKey && _byPath.TryGetValue(path, out var named) && (named[0].IsForApplications || !isOfApplication))
            return Choose(named, method);
        foreach (var rows in _byPrefix)
            if (path.AsSpan().StartsWith(rows[0].Path.AsSpan()[..^1])
                && (rows[0].IsForApplications || !isOfApplication))
                return Choose(rows, method);
        throw new InvalidOperationException("The route of keys takes every path.");
    }

    private static Route Choose(Route[] rows, string method)
    {
        foreach (var row in rows)
            if (row.Takes(method))
                return row;
        return NotAllowed(rows, method);
    }

    private static Route NotAllowed(Route[] rows, string method) => rows[0] with
    {
        Role = rows[0].Path.Length == 0 ? Role.Write : Role.Admin,
        Keys = KeysIn.Nothing,
        Handler = _ => new(Problems.NotAllowed(method, string.Join(", ", rows.Select(row => row.Methods)))),
    };
}
