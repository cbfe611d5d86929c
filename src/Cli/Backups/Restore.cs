using System.Buffers;
using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using OrleansKv.Backups;
using OrleansKv.Cli.Bulk;
using OrleansKv.Cli.Http;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Backups;

/// <summary>
/// 'restore': creates every entry of a backup in an empty cluster. A resumed restore goes through the whole file again,
/// and counts a key of the interrupted run as restored only if it finds the saved value there.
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

    private static readonly TimeSpan SaveEvery = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The idempotency key of this run's requests. Each run needs a new one: tombstones remember the old one, so an
    /// entry that was deleted since would count as restored and stay deleted.
    /// </summary>
    private readonly string _id = $"restore {RandomNumberGenerator.GetHexString(32)}";

    /// <summary>
    /// The sequences whose stored entries differ from those in the backup, as found by a resumed restore.
    /// </summary>
    private readonly ConcurrentDictionary<string, bool> _overtaken = [];

    private RestoreProgress? _progress;

    /// <summary>The number of entries that an interrupted run had processed; null if this is the first run.</summary>
    private long? _resumed;
    private long _restoredAgain;
    private long _saved;
    private long _transient;
    private volatile bool _hasLostAnswer;
    private bool _isSaving = !reader.IsPipe;

    /// <summary>The number of skipped keys for each application that already exists in the cluster.</summary>
    private readonly SortedDictionary<string, long> _leftAlone = new(StringComparer.Ordinal);

    private readonly RestoreTarget _target = new(terminal, client, servers);
    private readonly StoreClock _clock = new(client, servers, terminal.Time);
    private readonly string _file = reader.Name;

    /// <summary>The phases of a restore, in order. Each is complete before the next one begins.</summary>
    private enum Stage
    {
        /// <summary>
        /// The counters (heads) of sequences. Once they exist, a push cannot take the position of a saved entry.
        /// </summary>
        Heads,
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
    /// Identifies this restore in the progress file: the backup's digest, the margin, and the original name of a
    /// renamed application, which could be any application in the file.
    /// </summary>
    private string Source =>
        Convert.ToHexString(reader.Header.Digest.Span) + (options.Application == Named ? "" : options.Application)
        + (options.Margin == 0 ? "" : $"+{options.Margin}");

    public async Task<int> RunAsync(CancellationToken cancellation)
    {
        _progress = await BeginAsync(cancellation);
        if (reader.Header.HasHistories) await RestorePoliciesAsync(cancellation);
        await using (var bar = new BulkProgress(terminal, "restore", reader.Header.Totals.Keys))
        {
            if (terminal.ErrorIsTerminal)
                bar.Every(null, () => (_progress.Done.Entries, _progress.Done.Entries));
            await SendAllAsync(cancellation);
        }
        if (!reader.IsPipe) ProgressFile.Delete(RestoreProgress.PathFor(_file));
        var done = _resumed is null ? _progress.Done : _progress.Done with { ExistingHeads = _overtaken.Count };
        Report(done);
        if (_hasLostAnswer)
            LateAttempt.Warn(terminal, "undo a later delete, clear or change of a history policy", options.Json);
        var isWhole = _leftAlone.Count == 0 && done is { ExistingInApplications: 0, ExistingHeads: 0 };
        return isWhole ? ExitCode.Ok : ExitCode.ConditionFailed;
    }

    /// <summary>Says what a restore would do in the cluster as it is now, and changes nothing.</summary>
    /// <exception cref="CliException">The cluster cannot be asked.</exception>
    public async Task<string> PredictAsync(CancellationToken cancellation)
    {
        if (Saved(await _target.IdentifyAsync(cancellation)) is { } saved)
            return $"A restore would resume after key {saved.Done.Entries:N0}.";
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
        var isOfApplication = Applications.TrySplit(entry.Key.Text, out _, out var key);
        var isHead = Has(SequenceKeys.Heads);
        if (isHead && !(isOfApplication && Has(SequenceKeys.Heads + Applications.Streams)))
            return Stage.Heads;
        return isOfApplication
            && (isHead || Has(Applications.Reminders) || Has(Applications.Generations) || Has(Applications.Migrated))
            ? Stage.Triggers
            : Stage.Values;

        bool Has(string prefix) => key.StartsWith(prefix, StringComparison.Ordinal);
    }

    /// <summary>Resumes an earlier run of the same file into the same cluster, or prepares an empty cluster.</summary>
    private async Task<RestoreProgress> BeginAsync(CancellationToken cancellation)
    {
        var cluster = await _target.IdentifyAsync(cancellation);
        if (Saved(cluster) is { } saved)
        {
            _resumed = saved.Done.Entries;
            terminal.Error.WriteLine(
                $"Continuing after key {_resumed:N0}. Earlier ones are restored again only if they are missing.");
            if (saved.Present is not { Count: > 0 } before) return saved with { Done = default };
            string[] still = [.. before.Intersect(await PresentAsync(cancellation))];
            if (still.Length < before.Count) await RaiseFloorAsync(cluster, still, cancellation);
            return saved with { Done = default, Present = still };
        }
        IReadOnlyList<string>? present = null;
        if (Named is null)
        {
            await _target.RefuseKeysAsync(cancellation);
            present = await PresentAsync(cancellation);
        }
        await RaiseFloorAsync(cluster, present ?? [], cancellation);
        var epoch = (await _target.IdentifyAsync(cancellation)).ClearEpoch; // it may have missed a recent clear before
        var begun = new RestoreProgress(Source, cluster.Id, epoch, default) { Present = present };
        Save(begun);
        return begun;
    }

    private async Task RaiseFloorAsync(
        ClusterIdentity cluster, IReadOnlyList<string> present, CancellationToken cancellation)
    {
        var (floor, why) = (reader.Header.Totals.HighestRevision + options.Margin, (string?)null);
        if (floor == 0) return;
        string?[] restored = Named is null ? [null, .. options.Contents.Names.Except(present)] : [Named];
        foreach (var application in restored)
            why ??= await _target.RaiseFloorAsync(floor, application, "", cancellation);
        if (why is not null && options.Margin > 0)
            throw CliException.Usage($"Nothing was restored, because --margin needs a higher revision floor: {why}.");
        // Within one cluster, the revisions of a key never repeat.
        if (why is null || (cluster.IsOf(reader.Header.ClusterId) && options.Application == Named)) return;
        if (Named is null)
            throw CliException.Usage(
                $"Nothing was restored, because the revision floor cannot be raised: {why}. Upgrade the nodes, or stop "
                + "all clients and restore with the kv of the nodes' release.");
        terminal.Error.WriteLine(
            $"The revision floor was not raised ({why}): revisions, ETags and fencing tokens from before the backup "
            + "may be issued again.");
    }

    /// <summary>
    /// Restores the history policies. They precede the keys, because a node drops a history that no policy covers.
    /// </summary>
    private async Task RestorePoliciesAsync(CancellationToken cancellation)
    {
        var calls = new HistoryCalls(client, servers);
        var existing = await calls.PoliciesAsync(cancellation) ?? throw CliException.Usage(
            $"Nothing was restored, because the backup has histories. {HistoryJson.Unsupported}");
        var table = reader.Policies();
        foreach (var saved in table.Policies)
        {
            var isWanted = Named is null
                ? saved.Application is not { } owner || _progress!.Present?.Contains(owner) != true
                : saved.Application == options.Application;
            var policy = saved with { Application = Named ?? saved.Application };
            if (isWanted && !existing.Any(present => Covers(present, policy)))
                _hasLostAnswer |= await calls.SetPolicyAsync(policy, cancellation);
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

    private RestoreProgress? Saved(ClusterIdentity cluster) =>
        !reader.IsPipe && RestoreProgress.Load(_file) is { } saved
        && (saved.Digest, saved.ClusterId, saved.ClearEpoch) == (Source, cluster.Id, cluster.ClearEpoch)
            ? saved
            : null;

    /// <summary>The applications of the file that have keys in the cluster.</summary>
    private async Task<IReadOnlyList<string>> PresentAsync(CancellationToken cancellation) =>
        options.Contents.Names is { Count: > 0 } names
            ? [.. names.Intersect(await new ApplicationKeys(client, servers).NamesAsync(cancellation))]
            : [];

    /// <summary>
    /// Sends all entries, with several requests in flight. These are awaited in the order of sending, so the saved
    /// progress never skips an unfinished request.
    /// </summary>
    private async Task SendAllAsync(CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var sent = new Queue<Task<RestoreCounts>>();
        var (number, stage, entries) = (0, Stage.Heads, 0L);
        try
        {
            foreach (var part in Chunks())
            {
                while (part.Stage != stage && sent.Count > 0) await AwaitOldestAsync(sent);
                stage = part.Stage;
                var order = servers.StartingAt(servers.Servers[number++ % servers.Servers.Count]);
                sent.Enqueue(_resumed is null
                    ? SendAsync(part, order, stop.Token)
                    : ResumeAsync(part, order, wasReached: entries < _resumed, stop.Token));
                entries += part.Entries;
                if (sent.Count == Requests) await AwaitOldestAsync(sent);
            }
            while (sent.Count > 0) await AwaitOldestAsync(sent);
        }
        catch (OperationCanceledException)
        {
            throw Stopped(ExitCode.Interrupted, "Interrupted");
        }
        catch (CliException e)
        {
            throw Stopped(e.Code, e.Message.TrimEnd('.'));
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(sent).ContinueWith(_ => { }, CancellationToken.None,
                TaskContinuationOptions.None, TaskScheduler.Default); // their failures are of no further use
            if (_progress!.Done.Entries < reader.Header.Totals.Keys) Save(_progress);
        }
    }

    private async Task AwaitOldestAsync(Queue<Task<RestoreCounts>> sent)
    {
        var counts = await sent.Dequeue();
        _progress = _progress! with { Done = _progress.Done + counts };
        if (terminal.Time.GetElapsedTime(_saved) > SaveEvery) Save(_progress);
    }

    /// <summary>Returns the entries stage by stage, reading the file once for each stage that may have any.</summary>
    private IEnumerable<BackupItem.Entry> Entries() =>
        (options.Contents.HasSequences ? EntriesOf(Stage.Heads) : []).Concat(EntriesOf(Stage.Values))
        .Concat(options.Contents.Names.Count > 0 ? EntriesOf(Stage.Triggers) : []);

    private IEnumerable<BackupItem.Entry> EntriesOf(Stage stage) =>
        reader.Entries().Where(entry => StageOf(entry) == stage);

    private IEnumerable<Chunk> Chunks()
    {
        var (wanted, bytes, entries) = (new List<BackupItem.Entry>(), 0, 0L);
        (string? Application, Stage Stage) kind = default;
        foreach (var entry in Entries())
        {
            var owner = Applications.NameOf(entry.Key);
            var isWanted = IsWanted(entry, owner);
            if (isWanted && (owner, StageOf(entry)) != kind && wanted.Count > 0) yield return End();
            if (!entry.IsDeleted) entries++;
            if (!isWanted) continue;
            kind = (owner, StageOf(entry));
            wanted.Add(entry with { Key = Applications.Plain(entry.Key), Value = ValueOf(entry) });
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
    /// Returns the value to restore. Sequence counters (heads) are advanced by --margin, except those of streams, whose
    /// read positions are restored too.
    /// </summary>
    private Value ValueOf(BackupItem.Entry entry) =>
        options.Margin > 0 && StageOf(entry) == Stage.Heads && SequenceKeys.PositionIn(entry.Value) is { } last
            ? new(Encoding.ASCII.GetBytes($"{last + Math.Min(options.Margin, long.MaxValue - last)}"), Value.Json)
            : entry.Value;

    /// <summary>
    /// Decides whether to restore an entry, and counts skipped ones. An application that already exists in the cluster
    /// is changed only if --application names it.
    /// </summary>
    private bool IsWanted(BackupItem.Entry entry, string? application)
    {
        if (Named is not null && application != options.Application) return false;
        if (application is null) return true;
        if (entry.IsTransient)
        {
            if (!entry.IsDeleted) _transient++;
            return false;
        }
        if (_progress!.Present?.Contains(application) != true) return true;
        if (!entry.IsDeleted) _leftAlone[application] = _leftAlone.GetValueOrDefault(application) + 1;
        return false;
    }

    /// <summary>
    /// Restores a batch in a resumed run, comparing with the stored values. The interrupted run may have created more
    /// keys than its progress file says, and any of them may have been deleted since.
    /// </summary>
    /// <param name="wasReached">
    /// Whether the interrupted run got this far. Most keys then probably exist, so they are read before any is sent.
    /// </param>
    private async Task<RestoreCounts> ResumeAsync(
        Chunk part, ServerChoice order, bool wasReached, CancellationToken cancellation)
    {
        var stored = new StoredValues(client, order, Named ?? part.Application);
        var now = (await _clock.NowAsync(cancellation)).ToUnixTimeMilliseconds();
        var values = part.Wanted.FindAll(entry => !entry.IsDeleted);
        var due = wasReached ? [.. await LackingAsync(values), .. part.Wanted.Where(e => e.IsDeleted)] : part.Wanted;
        var counts = due.Count == 0 ? default : await SendAsync(part with { Wanted = due }, order, cancellation);
        if (wasReached) Interlocked.Add(ref _restoredAgain, counts.Restored);
        var others = counts.Existing == 0 ? [] : await LackingAsync([.. due.Where(IsAlive)]);
        if (part.Application is null && options.Contents.HasSequences)
            foreach (var sequence in others.Select(entry => SequenceKeys.PrefixOfEntry(entry.Key.Text)))
                if (sequence is not null) _overtaken[sequence] = true;
        var existing = Math.Min(counts.Existing, others.Count);
        return new(
            part.Entries, values.Count - existing - counts.Expired, existing, counts.Expired,
            ExistingInApplications: part.Application is null ? 0 : existing);

        bool IsAlive(BackupItem.Entry entry) => !entry.IsDeleted && (entry.ExpiresAt == 0 || entry.ExpiresAt > now);

        async Task<List<BackupItem.Entry>> LackingAsync(List<BackupItem.Entry> entries)
        {
            var found = await stored.CompareAsync([.. entries.Select(e => (e.Key.Text, e.Value))], cancellation);
            return [.. entries.Where((_, i) => found[i] != Stored.Same)];
        }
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
        var request = new KvRequest(HttpMethod.Post, "/_/restore")
        {
            Body = records.WrittenMemory,
            ContentType = Value.Binary,
            IdempotencyKey = _id,
            Application = Named ?? part.Application,
        };
        var reply = await client.SendAsync(order, request, cancellation);
        if (reply.Lost is not null) _hasLostAnswer = true;
        if (reply.Status == 413 && part.Wanted is [var only])
            throw CliException.Usage($"'{only.Key.Text}' cannot be restored. {reply}");
        if (reply.Status == 413 && part.Wanted.Count / 2 is > 0 and var half)
            return await SendAsync(part with { Wanted = part.Wanted[..half] }, order, cancellation)
                + await SendAsync(part with { Wanted = part.Wanted[half..], Entries = 0 }, order, cancellation);
        if (!reply.Succeeded) throw StoreClient.FailureOf(reply);
        var counts = JsonSerializer.Deserialize(reply.Body.Span, RestoreJson.Default.RestoreCounts);
        return counts with
        {
            Entries = part.Entries,
            ExistingInApplications = part.Application is null ? 0 : counts.Existing,
            ExistingHeads = part is { Application: null, Stage: Stage.Heads } ? counts.Existing : 0,
        };
    }

    /// <summary>
    /// Writes the progress file. A failure is only a warning: the restore continues, but cannot be resumed.
    /// </summary>
    private void Save(RestoreProgress progress)
    {
        if (!_isSaving) return;
        try
        {
            progress.Save(_file);
            _saved = terminal.Time.GetTimestamp();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _isSaving = false;
            terminal.Error.WriteLine(
                $"The progress cannot be saved ({e.Message.TrimEnd('.')}), so the restore cannot resume after an "
                + $"interruption. {HowToRepeat(progress)}");
        }
    }

    private CliException Stopped(int code, string why)
    {
        var again = _isSaving
            ? " Run the same command again to resume there."
            : $" {HowToRepeat(_progress!)}";
        var all = Print.Count(reader.Header.Totals.Keys, "key");
        return new(code, $"{why}, after {_progress!.Done.Entries:N0} of {all}.{again}");
    }

    /// <summary>
    /// Tells the user how to repeat a half-finished restore. 'kv clear' keeps applications, so each needs its own
    /// command, except those that existed before the restore and must be kept.
    /// </summary>
    private string HowToRepeat(RestoreProgress progress)
    {
        // The application may be in use, and a restore does not need it to be empty.
        if (Named is not null)
            return "To create the keys that are still missing, run the same command again. It will report those that "
                + "this run has restored as already existing.";
        var commands = options.Contents.Names.Except(progress.Present ?? [])
            .Select(name => $"'kv clear --application {name}'");
        var clears = string.Join(" and ", commands.Prepend("'kv clear'"));
        return $"Before you restore again, clear the cluster with {clears}. That also deletes what clients have "
            + "written there since the restore began.";
    }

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
        if (done.ExistingHeads > 0)
            terminal.Error.WriteLine(
                $"Clients pushed onto {Print.Count(done.ExistingHeads, "sequence")} before the restore could reserve "
                + "the saved positions, so saved entries may have been left out. To get them, restore the file into a "
                + "new cluster.");
        if (options.Json)
        {
            Print.Json(terminal.Out, writer =>
            {
                writer.WriteString("file", _file);
                writer.WriteNumber("keys", reader.Header.Totals.Keys);
                writer.WriteNumber("restored", done.Restored);
                writer.WriteNumber("existing", done.Existing);
                writer.WriteNumber("expired", done.Expired);
            });
            return;
        }
        terminal.Error.WriteLine($"Restored {done.Restored:N0} of {Print.Count(reader.Header.Totals.Keys, "key")}.");
        if (_restoredAgain > 0)
            terminal.Error.WriteLine($"{_restoredAgain:N0} of them had been deleted since the interrupted run.");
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
/// <param name="Margin">How far to advance revisions and sequence positions beyond the saved ones.</param>
internal sealed record RestoreOptions(BackupContents Contents, string? Application, bool Json, long Margin);
