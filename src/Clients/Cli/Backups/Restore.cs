using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using OrleansKv.Backups;
using OrleansKv.Cli.Bulk;
using OrleansKv.Cli.Http;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Backups;

/// <summary>
/// 'restore': creates every entry of a backup in an empty cluster. The cluster records the restore, and rejects
/// clients' writes until it ends. A resumed restore goes through the whole file again, and sends what is missing.
/// </summary>
/// <param name="client">
/// The client. If only one application is restored, it is scoped to the target application.
/// </param>
internal sealed class Restore(
    Terminal terminal, StoreClient client, ServerChoice servers, BackupReader reader, RestoreOptions options)
{
    /// <summary>
    /// The most restore requests in flight: enough to fill group commits, few enough to leave capacity for other
    /// clients.
    /// </summary>
    private const int Requests = 6;

    /// <summary>The most entries in one restore request.</summary>
    private const int PartKeys = 500;

    /// <summary>
    /// The size at which a restore request is full, far below the smallest useful <c>maxBatchBytes</c>.
    /// </summary>
    private const int PartBytes = 256 * 1024;

    /// <summary>
    /// The idempotency key of this run's requests. Each run needs a new one: tombstones remember the old one, so an
    /// entry that was deleted since would count as restored and stay deleted.
    /// </summary>
    private readonly string _id = $"restore {RandomNumberGenerator.GetHexString(32)}";

    /// <summary>The id under which the cluster records the restore. All runs that resume it share this id.</summary>
    private Guid _restoreId;

    private RestoreCounts _done;
    private bool _isResumed;

    /// <summary>
    /// Whether saved holders become reservations. They do not in a live application of the backup's own cluster, which
    /// knows whether they still hold their locks.
    /// </summary>
    private bool _reservesLocks;
    private long _skippedLocks;
    private long _transient;

    /// <summary>The number of skipped keys for each application that already exists in the cluster.</summary>
    private readonly SortedDictionary<string, long> _leftAlone = new(StringComparer.Ordinal);

    private readonly RestoreTarget _target = new(terminal, client, servers);
    private readonly RestoreCalls _calls = new(client, servers);
    private readonly StoreClock _clock = new(client, servers, terminal.Time);
    private readonly string _file = reader.Name;

    /// <summary>The phases of a restore, in order. Each is complete before the next one begins.</summary>
    private enum Stage
    {
        Values,

        /// <summary>
        /// The stage for keys that running silos act on as soon as they exist. If restored earlier, a reminder or a
        /// stream queue's counter could activate a grain whose state is missing, and the chunks of a large state could
        /// be removed as garbage.
        /// </summary>
        Triggers,
    }

    /// <summary>The entries for one restore request, all of the same application and stage.</summary>
    /// <param name="Entries">How many entries of the file it accounts for, including skipped ones.</param>
    private sealed record Chunk(long Entries, string? Application, Stage Stage, List<BackupItem.Entry> Wanted);

    /// <summary>The only application to restore, by its name in the cluster; null: everything.</summary>
    private string? Named => client.Access.Application;

    /// <summary>
    /// Identifies what is restored: the backup's digest, and the original name of an application, which could be any
    /// application in the file.
    /// </summary>
    private string Source => Convert.ToHexString(reader.Header.Digest.Span) + options.Application;

    /// <summary>'restore --abandon': ends an unfinished restore, so that clients can write again.</summary>
    public static async Task<int> AbandonAsync(
        Terminal terminal, StoreClient client, ServerChoice servers, CancellationToken cancellation)
    {
        var calls = new RestoreCalls(client, servers);
        if (await calls.FindAsync(cancellation) is not { } restore)
            throw new CliException(
                ExitCode.NotFound,
                (await calls.ReadAsync(cancellation)).Unfinished is [var other, ..]
                    ? $"Nothing was abandoned. {other.Describe()}"
                    : "No restore is unfinished.");
        await calls.EndAsync(restore, isFinished: false, cancellation);
        terminal.Error.WriteLine("The restore was abandoned. The keys that it has created remain.");
        var clears = restore.Blocked.Select(name => name == "" ? "'kv clear'" : $"'kv clear --application {name}'");
        if (restore.Blocked.Count > 0)
            terminal.Error.WriteLine($"To delete them, run {string.Join(" and ", clears)}.");
        return ExitCode.Ok;
    }

    public async Task<int> RunAsync(CancellationToken cancellation)
    {
        var isOwn = (await _target.IdentifyAsync(cancellation)).IsOf(reader.Header.ClusterId)
            && options.Application == Named;
        var floor = reader.Header.FloorAt(await _clock.NowAsync(cancellation));
        var restore = await FindOwnAsync(cancellation);
        if (restore is not null)
        {
            _isResumed = true;
            terminal.Error.WriteLine("Resuming the unfinished restore. Only the keys that are missing are sent.");
        }
        restore ??= await PlanAsync(floor, cancellation);
        _restoreId = restore.Id;
        _reservesLocks = !isOwn || restore.Blocked.Count > 0;
        string? refusal;
        var hasBegun = false;
        try
        {
            // A resumed restore begins again too: the first run may have stopped before all nodes knew of it.
            await _calls.BeginAsync(restore, cancellation);
            hasBegun = true;
            refusal = await PrepareAsync(restore, floor, isOwn, cancellation);
            if (refusal is null) await CopyAsync(restore, cancellation);
            await _calls.EndAsync(restore, isFinished: refusal is null, cancellation);
        }
        catch (OperationCanceledException)
        {
            throw Stopped(ExitCode.Interrupted, "Interrupted");
        }
        catch (CliException e) when (hasBegun ? e.Code != ExitCode.ConditionFailed : e.Code == ExitCode.Unknown)
        {
            throw Stopped(e.Code, e.Message.TrimEnd('.'));
        }
        if (refusal is not null) throw new CliException(ExitCode.ConditionFailed, refusal);
        Report(_done);
        return _leftAlone.Count == 0 && _done.ExistingInApplications == 0 ? ExitCode.Ok : ExitCode.ConditionFailed;
    }

    /// <summary>Says what a restore would do in the cluster as it is now, and changes nothing.</summary>
    /// <exception cref="CliException">The cluster cannot be asked.</exception>
    public async Task<string> PredictAsync(CancellationToken cancellation)
    {
        if (await _calls.FindAsync(cancellation) is { } unfinished)
            return unfinished.Source == Source
                ? "A restore would resume the unfinished one."
                : "A restore would be refused: one of another backup is unfinished.";
        if (await _target.FirstKeyAsync(cancellation) is { } first)
            return Named is null
                ? $"A restore would be refused: the cluster has keys, such as '{first}'."
                : $"A restore would create only missing keys: the application {Named} has keys, such as '{first}'.";
        var present = Named is null ? await PresentAsync(cancellation) : [];
        return present.Count == 0
            ? $"A restore would create {Print.Count(options.Contents.Selected, "key")}."
            : $"A restore would leave out the applications that the cluster has: {string.Join(", ", present)}.";
    }

    private static Stage StageOf(BackupItem.Entry entry)
    {
        return Applications.TrySplit(entry.Key.Text, out _, out var key)
            && (Has(SequenceKeys.Heads + Applications.Streams) || Has(Applications.Reminders)
                || Has(Applications.Generations) || Has(Applications.Migrated))
            ? Stage.Triggers
            : Stage.Values;

        bool Has(string prefix) => key.StartsWith(prefix, StringComparison.Ordinal);
    }

    /// <summary>Finds an unfinished restore of this backup.</summary>
    /// <exception cref="CliException">A restore of another backup is unfinished.</exception>
    private async Task<UnfinishedRestore?> FindOwnAsync(CancellationToken cancellation)
    {
        var unfinished = await _calls.FindAsync(cancellation);
        return unfinished is null || unfinished.Source == Source
            ? unfinished
            : throw new CliException(
                ExitCode.ConditionFailed, $"'{_file}' is not the backup being restored. {unfinished.Describe()}");
    }

    /// <summary>Decides which keys a new restore covers, and which clients it will let back in.</summary>
    /// <exception cref="CliException">The whole store is to be restored, and has keys.</exception>
    private async Task<UnfinishedRestore> PlanAsync(long floor, CancellationToken cancellation)
    {
        var ids = reader.DataIds();
        if (Named is not null)
        {
            // An application that is in use only gets its missing keys, and stays writable.
            string[] blocked = await _target.FirstKeyAsync(cancellation) is null ? [Named] : [];
            return new(Guid.NewGuid(), Source, floor, blocked, [], options.Application == Named ? ids : []);
        }
        if (await _target.WhyNotEmptyAsync(cancellation) is { } why)
            throw new CliException(ExitCode.ConditionFailed, why);
        var present = await PresentAsync(cancellation);
        var covered = ids.Where(id => id.Application is null || !present.Contains(id.Application))
            .Select(id => present.Count == 0 ? id : id with { Except = [.. present.Union(id.Except ?? [])] });
        string[] restored = ["", .. options.Contents.Names.Except(present)];
        return new(Guid.NewGuid(), Source, floor, restored, present, [.. covered]);
    }

    /// <summary>Raises the revision floor, now that clients cannot write.</summary>
    /// <param name="isOwn">Whether the keys return to their own cluster, where their revisions never repeat.</param>
    /// <returns>Why the restore must be abandoned; null if it can continue.</returns>
    private async Task<string?> PrepareAsync(
        UnfinishedRestore restore, long floor, bool isOwn, CancellationToken cancellation)
    {
        // A client may have written since the first check, and that key would replace the saved one.
        if (Named is null && !_isResumed && await _target.WhyNotEmptyAsync(cancellation) is { } notEmpty)
            return notEmpty;
        string[] restored = Named is null ? [.. restore.Blocked] : [Named];
        foreach (var name in restored)
            if (await _target.RaiseFloorAsync(floor, name == "" ? null : name, "", cancellation) is { } why && !isOwn)
                return $"Nothing was restored, because the revision floor cannot be raised: {why}.";
        return null;
    }

    private async Task CopyAsync(UnfinishedRestore restore, CancellationToken cancellation)
    {
        await RestorePoliciesAsync(restore.LeftOut, cancellation);
        await using var bar = new BulkProgress(terminal, "restore", options.Contents.Keys);
        if (terminal.ErrorIsTerminal) bar.Every(null, () => (_done.Entries, _done.Entries));
        await SendAllAsync(restore.LeftOut, cancellation);
    }

    /// <summary>
    /// Restores the history policies. They precede the keys, because a node drops a history that no policy covers.
    /// </summary>
    private async Task RestorePoliciesAsync(IReadOnlyList<string> leftOut, CancellationToken cancellation)
    {
        var table = reader.Policies();
        if (table.Policies.Count == 0) return;
        var calls = new HistoryCalls(client, servers);
        var existing = await calls.PoliciesAsync(cancellation);
        foreach (var saved in table.Policies)
        {
            var isWanted = Named is null
                ? saved.Application is not { } owner || !leftOut.Contains(owner)
                : saved.Application == options.Application;
            var policy = saved with { Application = Named ?? saved.Application };
            if (isWanted && !existing.Any(present => Covers(present, policy)))
                await calls.SetPolicyAsync(policy, cancellation);
        }

        // A narrower policy would win over one that the cluster has, and could trim the histories of live keys. Those
        // that a restore has set before it was interrupted are the saved ones, and do not count.
        bool Covers(HistoryPolicy present, HistoryPolicy policy) => present.Application == policy.Application
            && (present.Prefix == policy.Prefix
                || (PolicyCoverage.Covers(present, policy.Prefix) && !IsSaved(present)));

        bool IsSaved(HistoryPolicy present) =>
            table.Find(Named is null ? present.Application : options.Application, present.Prefix) is { } same
            && (same.Count, same.Age) == (present.Count, present.Age);
    }

    /// <summary>The applications of the file that have keys in the cluster.</summary>
    private async Task<IReadOnlyList<string>> PresentAsync(CancellationToken cancellation) =>
        options.Contents.Names is { Count: > 0 } names
            ? [.. names.Intersect(await new ApplicationKeys(client, servers).NamesAsync(cancellation))]
            : [];

    /// <summary>Sends all entries, with several requests in flight.</summary>
    private async Task SendAllAsync(IReadOnlyList<string> leftOut, CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var sent = new Queue<Task<RestoreCounts>>();
        var (number, stage) = (0, Stage.Values);
        try
        {
            foreach (var part in Chunks(leftOut))
            {
                while (part.Stage != stage && sent.Count > 0) _done += await sent.Dequeue();
                stage = part.Stage;
                var order = servers.StartingAt(servers.Servers[number++ % servers.Servers.Count]);
                sent.Enqueue(_isResumed ? ResumeAsync(part, order, stop.Token) : SendAsync(part, order, stop.Token));
                if (sent.Count == Requests) _done += await sent.Dequeue();
            }
            while (sent.Count > 0) _done += await sent.Dequeue();
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(sent).ContinueWith(_ => { }, CancellationToken.None,
                TaskContinuationOptions.None, TaskScheduler.Default); // their failures are of no further use
        }
    }

    /// <summary>Returns the entries stage by stage, reading the file once for each stage that may have any.</summary>
    private IEnumerable<BackupItem.Entry> Entries() =>
        EntriesOf(Stage.Values).Concat(options.Contents.Names.Count > 0 ? EntriesOf(Stage.Triggers) : []);

    private IEnumerable<BackupItem.Entry> EntriesOf(Stage stage) =>
        reader.Entries().Where(entry => StageOf(entry) == stage);

    private IEnumerable<Chunk> Chunks(IReadOnlyList<string> leftOut)
    {
        var (wanted, bytes, entries) = (new List<BackupItem.Entry>(), 0, 0L);
        (string? Application, Stage Stage) kind = default;
        foreach (var entry in Entries())
        {
            var owner = Applications.NameOf(entry.Key);
            if (Named is not null && owner != options.Application) continue;
            var isWanted = IsWanted(entry, owner, leftOut);
            if (isWanted && (owner, StageOf(entry)) != kind && wanted.Count > 0) yield return End();
            if (!entry.IsDeleted) entries++;
            if (!isWanted) continue;
            kind = (owner, StageOf(entry));
            wanted.Add(entry with { Key = Applications.Plain(entry.Key) });
            bytes += Encoding.UTF8.GetByteCount(entry.Key.Text + entry.Value.ContentType) + entry.Value.Bytes.Length
                + entry.History.Length;
            if (wanted.Count == PartKeys || bytes >= PartBytes) yield return End();
        }
        if (entries > 0 || wanted.Count > 0) yield return End();

        Chunk End()
        {
            var part = new Chunk(entries, kind.Application, kind.Stage, wanted);
            (wanted, bytes, entries) = ([], 0, 0);
            return part;
        }
    }

    /// <summary>
    /// Decides whether to restore an entry, and counts skipped ones. An application that already exists in the cluster
    /// is changed only if --application names it.
    /// </summary>
    private bool IsWanted(BackupItem.Entry entry, string? application, IReadOnlyList<string> leftOut)
    {
        if (!_reservesLocks && entry.IsLockClaim)
        {
            _skippedLocks++;
            return false;
        }
        if (application is null) return true;
        if (entry.IsTransient)
        {
            if (!entry.IsDeleted) _transient++;
            return false;
        }
        if (!leftOut.Contains(application)) return true;
        if (!entry.IsDeleted) _leftAlone[application] = _leftAlone.GetValueOrDefault(application) + 1;
        return false;
    }

    /// <summary>
    /// Restores a batch in a resumed run. A key that already has its saved value counts as restored, and is not sent.
    /// </summary>
    private async Task<RestoreCounts> ResumeAsync(Chunk part, ServerChoice order, CancellationToken cancellation)
    {
        var values = part.Wanted.FindAll(entry => !entry.IsDeleted && !entry.IsLockClaim);
        var found = await new StoredValues(client, order, Named ?? part.Application)
            .CompareAsync([.. values.Select(entry => (entry.Key.Text, entry.Value))], cancellation);
        var present = values.Where((_, i) => found[i] == Stored.Same).Select(entry => entry.Key).ToHashSet();
        var missing = part with { Wanted = part.Wanted.FindAll(entry => !present.Contains(entry.Key)) };
        var counts = missing.Wanted.Count == 0 ? default : await SendAsync(missing, order, cancellation);
        return counts with { Entries = part.Entries, Restored = counts.Restored + present.Count };
    }

    private async Task<RestoreCounts> SendAsync(Chunk part, ServerChoice order, CancellationToken cancellation)
    {
        var (records, totals) = (new ArrayBufferWriter<byte>(), new BackupTotals());
        foreach (var entry in part.Wanted)
        {
            BackupCodec.Write(records, entry);
            totals = totals.With(entry);
        }
        BackupCodec.Write(records, new BackupItem.End(totals, 0));
        var request = new KvRequest(HttpMethod.Post, $"/_/restore?id={_restoreId:N}")
        {
            Body = records.WrittenMemory,
            ContentType = Value.Binary,
            IdempotencyKey = _id,
            Application = Named ?? part.Application,
        };
        var reply = await client.SendAsync(order, request, cancellation);
        if (reply.Status == 413 && part.Wanted is [var only])
            throw CliException.Usage($"'{only.Key.Text}' cannot be restored. {reply}");
        if (reply.Status == 413 && part.Wanted.Count / 2 is > 0 and var half)
            return await SendAsync(part with { Wanted = part.Wanted[..half] }, order, cancellation)
                + await SendAsync(part with { Wanted = part.Wanted[half..], Entries = 0 }, order, cancellation);
        if (reply.Status == 409) throw new CliException(ExitCode.ConditionFailed, ProblemText.Describe(reply));
        if (!reply.Succeeded) throw StoreClient.FailureOf(reply);
        var counts = JsonSerializer.Deserialize(reply.Body.Span, RestoreJson.Default.RestoreCounts);
        return counts with
        {
            Entries = part.Entries,
            ExistingInApplications = part.Application is null ? 0 : counts.Existing,
        };
    }

    private CliException Stopped(int code, string why) => new(
        code,
        $"{why}, after {_done.Entries:N0} of {Print.Count(options.Contents.Keys, "key")}. Run the same command "
        + $"again to resume, or 'kv restore --abandon{(Named is null ? "" : $" --application {Named}")}' to give up.");

    private void Report(RestoreCounts done)
    {
        foreach (var (name, keys) in _leftAlone)
            terminal.Error.WriteLine(
                $"The cluster already has the application {name}, so this left out its {Print.Count(keys, "key")}: "
                + $"'kv restore {_file} --application {name}' creates those that are missing.");
        if (done.ExistingInApplications > 0)
            terminal.Error.WriteLine(
                $"{Print.Count(done.ExistingInApplications, "key")} of applications already existed. To get "
                + "the saved values, restore into a new cluster, or after 'kv clear --application "
                + $"{Named ?? "NAME"}', while no client uses the application. The clear also deletes keys that the "
                + "backup does not have.");
        var locks = done.Locks + _skippedLocks;
        if (options.Json)
        {
            Print.Json(terminal.Out, writer =>
            {
                writer.WriteString("file", _file);
                writer.WriteNumber("keys", options.Contents.Keys);
                writer.WriteNumber("restored", done.Restored);
                writer.WriteNumber("existing", done.Existing);
                writer.WriteNumber("expired", done.Expired);
                if (locks > 0) writer.WriteNumber("locks", locks);
            });
            return;
        }
        terminal.Error.WriteLine($"Restored {done.Restored:N0} of {Print.Count(options.Contents.Keys, "key")}.");
        if (locks > 0)
            terminal.Error.WriteLine(
                $"{locks:N0} belonged to holders and waiters of locks, and {(locks == 1 ? "was" : "were")} left out."
                + (_reservesLocks ? " A lock that was held is not granted before its saved expiry." : ""));
        if (_transient > 0)
            terminal.Error.WriteLine(
                $"{_transient:N0} below '{Applications.Transient}' in applications describe the silos that were "
                + "running, and were left out.");
        if (done.Expired > 0) terminal.Error.WriteLine($"{done.Expired:N0} had expired and were left out.");
        if (done.Existing - done.ExistingInApplications is > 0 and var ordinary)
            terminal.Error.WriteLine($"{ordinary:N0} had been written meanwhile and were left alone.");
    }
}

/// <param name="Application">The only application to restore, by its name in the file; null: everything.</param>
internal sealed record RestoreOptions(BackupContents Contents, string? Application, bool Json);
