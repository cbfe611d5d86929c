using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Bulk;

/// <summary>
/// 'import': puts every line of a file, many in one request; a resumed import writes only what the store lacks.
/// </summary>
internal sealed class Import(
    Terminal terminal, StoreClient client, ServerChoice servers, string? file, ImportOptions options)
{
    private readonly ImportRoutes _routes = new(servers, client.Access.Application);
    private readonly FailedLines _failed = new(options.IsDryRun ? null : file, terminal.Error, options.Json);
    private readonly ImportNotes _notes = new(terminal.Error, options.Json) { AcceptsLoss = options.AcceptsLoss };
    private readonly ImportWarnings _warnings = new(new(terminal.Error, options.Json), showsAll: options.IsDryRun);
    private readonly StoreClock _clock = new(client, servers, terminal.Time)
    {
        WithoutCluster = options.IsDryRun ? warning => Print.Warning(terminal, warning, options.Json) : null,
    };

    private ClusterIdentity? _cluster;
    private CliException? _fatal;
    private long _bytes;

    /// <summary>
    /// The number of lines that an interrupted import had completed, and how many of them had to be stored again.
    /// </summary>
    private long _resumed, _storedAgain;
    private bool _isSaving = file is not null && !options.IsDryRun;

    /// <summary>
    /// Whether entry numbers have matched line numbers so far, so that messages can say "line" instead of "entry".
    /// </summary>
    private bool _hasLines = true;

    private string Unit => _hasLines ? "line" : "entry";

    public async Task<int> RunAsync(CancellationToken cancellation)
    {
        if (file is not null && !File.Exists(file)) throw CliException.Usage($"There is no file '{file}'.");
        await using var stream = file is null ? terminal.OpenIn() : File.OpenRead(file);
        await using var input = await OpenAsync(stream, cancellation);
        var checkpoint = await BeginAsync(cancellation);
        _resumed = checkpoint.Done.Lines;
        var ended = new CompletedLines();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        await using (var progress = new BulkProgress(terminal, "import", checkpoint.FileBytes))
        {
            progress.Every(() => Tick(checkpoint, ended), () => (ended.Done.Lines, Interlocked.Read(ref _bytes)));
            await PutAllAsync(input.Entries, stream, ended, stop);
        }
        Tick(checkpoint, ended);
        _warnings.ReportRest();
        return End(ended.Done, stop.IsCancellationRequested);
    }

    private static bool IsUnreadable(Exception e) => e is IOException or InvalidDataException;

    private async Task<BulkInput> OpenAsync(Stream stream, CancellationToken cancellation)
    {
        try
        {
            return await BulkInput.OpenAsync(stream, options.Format, _notes, cancellation);
        }
        catch (Exception e) when (IsUnreadable(e))
        {
            throw CliException.Usage($"The file cannot be read: {e.Message}");
        }
    }

    private async Task<Checkpoint> BeginAsync(CancellationToken cancellation)
    {
        if (file is null || options.IsDryRun) return new(default, 0, default, null, 0);
        _cluster = await ClusterIdentity.AskAsync(client, servers, terminal.Time, cancellation);
        _failed.Begin();
        return Checkpoint.Start(file, _cluster).Resume(file);
    }

    private async Task PutAllAsync(
        IEntryReader entries, Stream stream, CompletedLines ended, CancellationTokenSource stop)
    {
        // A key always goes to the same worker: its lines are put in order, so the last one wins.
        var lanes = Enumerable.Range(0, _routes.Workers).Select(_ => new ImportLane()).ToArray();
        var workers = lanes.Select((lane, i) => WorkAsync(i, lane, ended, stop)).ToArray();
        try
        {
            await ReadAsync(entries, stream, lanes, ended, stop.Token);
        }
        catch (OperationCanceledException)
        {
            // The workers stop by the same token; the lines that they completed count.
        }
        catch (Exception e) when (IsUnreadable(e))
        {
            _fatal ??= CliException.Usage($"The rest cannot be read: {e.Message}"); // what was read is stored
        }
        finally
        {
            foreach (var lane in lanes) lane.Complete();
            await Task.WhenAll(workers);
            foreach (var lane in lanes) lane.Dispose();
        }
    }

    private async Task ReadAsync(
        IEntryReader entries, Stream stream, ImportLane[] lanes, CompletedLines ended, CancellationToken cancellation)
    {
        while (await entries.NextAsync(cancellation) is { } next)
        {
            Interlocked.Exchange(ref _bytes, file is null ? next.Number : stream.Position);
            _hasLines &= next.Number == next.Line;
            if (next.Number == _resumed)
                terminal.Error.WriteLine(
                    $"Continuing after {Unit} {_resumed:N0}. Earlier ones are stored again only if their keys differ.");
            if (next.IsBlank)
                ended.Complete(next.Number, LineEnd.Blank);
            else if (Parse(next) is not { } item)
                ended.Complete(next.Number, LineEnd.Refused);
            else if (item.Entry.IsLockClaim && !await NeedsReservationAsync(item.Entry, cancellation))
                Complete(ended, item, LineEnd.Lock);
            else if (options.IsDryRun)
                ended.Complete(next.Number, await ShowAsync(item.Entry, cancellation));
            else
                await lanes[_routes.WorkerOf(item.Key)].AddAsync(
                    item.Entry.IsLockClaim ? item with { Entry = item.Entry.AsReservation() } : item, cancellation);
        }
    }

    /// <summary>
    /// Whether an exported holder's lock must not be granted before its expiry. Its own cluster would still have the
    /// key if it held the lock, but another one cannot know (rule R178).
    /// </summary>
    private async Task<bool> NeedsReservationAsync(BulkEntry claim, CancellationToken cancellation)
    {
        if (options.IsDryRun || !LockClaims.IsHolderKey(claim.Key)) return false;
        if (claim.Cluster is null) return true;
        _cluster ??= await ClusterIdentity.AskAsync(client, servers, terminal.Time, cancellation);
        return claim.Cluster != _cluster.Id;
    }

    private async ValueTask<LineEnd> ShowAsync(BulkEntry entry, CancellationToken cancellation)
    {
        if (await _clock.UntilAsync(entry.ExpiresAt, cancellation) <= TimeSpan.Zero) return LineEnd.Expired;
        var expiry = entry.ExpiresAt is { } at ? $"  (expires {at:u})" : "";
        if (options.Json) Print.Json(terminal.Out, json => BulkWriter.WriteMembers(json, entry));
        else terminal.Out.WriteLine(
            Print.Visible($"{entry.Key} = {BinaryMark.Value(terminal, entry.Key, entry.Value)}{expiry}"));
        return LineEnd.Imported;
    }

    private ImportLine? Parse(RawEntry entry)
    {
        try
        {
            var parsed = BulkLine.Parse(entry);
            if (parsed.Losses.Count > 0 && !options.AcceptsLoss)
                throw new FormatException($"{string.Join(". ", parsed.Losses)}. {ImportOptions.LossAdvice}");
            _warnings.Add(parsed);
            if (options.IfAbsent) parsed = parsed with { Condition = Condition.Absent };
            return new(entry.Number, entry.Line, parsed);
        }
        catch (FormatException e)
        {
            _failed.Add(FailedLine.Of(entry.Number, entry.Line, entry.Key ?? BulkLine.KeyOf(entry.Json), e.Message));
            return null;
        }
    }

    private void Complete(CompletedLines ended, ImportLine line, LineEnd end)
    {
        if (line.Entry.IsLockClaim && end is not (LineEnd.Refused or LineEnd.Expired)) end = LineEnd.Lock;
        if (end == LineEnd.Occupied) _warnings.Add(ImportWarnings.Occupied, line.Key);
        if (end == LineEnd.Lock) _warnings.Add(ImportWarnings.OfLock, line.Key);
        if (end == LineEnd.Imported && line.Number <= _resumed) Interlocked.Increment(ref _storedAgain);
        ended.Complete(line.Number, end);
    }

    private async Task WorkAsync(
        int worker, ImportLane lane, CompletedLines ended, CancellationTokenSource stop)
    {
        var importer = new ImportWorker(
            client, _routes.ServersOf(worker), new(client, _failed.Add, _clock), _resumed,
            (line, end) => Complete(ended, line, end));
        try
        {
            while (await lane.TakeAsync(stop.Token) is { Count: > 0 } lines)
                await importer.StoreAsync(lines, stop.Token);
        }
        catch (CliException e)
        {
            // No server answered until the deadline, or the disks are full: the line is not at fault, and the next one
            // would fail too.
            _fatal ??= e;
            await stop.CancelAsync();
        }
        catch (OperationCanceledException)
        {
            // Stopped: the line is not completed, and a rerun puts it again.
        }
        catch
        {
            await stop.CancelAsync(); // the reader must not wait for a lane that is no longer emptied
            throw;
        }
    }

    /// <summary>
    /// Saves the checkpoint. A failure is only a warning: the import continues, but cannot be resumed.
    /// </summary>
    private void Tick(Checkpoint checkpoint, CompletedLines ended)
    {
        if (!_isSaving || ended.Done.Lines < _resumed) return;
        try
        {
            (checkpoint with { Done = ended.Done }).Save(file!);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _isSaving = false;
            _notes.Warn(
                $"The progress cannot be saved ({e.Message.TrimEnd('.')}): after an interruption, lines that were "
                + "stored are imported again.");
        }
    }

    private int End(ImportCounts done, bool stopped)
    {
        var again = !_isSaving ? "" : " Run the same command again to resume there.";
        if (_fatal is not null)
            throw new CliException(_fatal.Code, $"Stopped after {Unit} {done.Lines:N0}: {_fatal.Message}{again}");
        if (stopped)
            throw new CliException(ExitCode.Interrupted, $"Interrupted after {Unit} {done.Lines:N0}.{again}");
        if (file is not null && !options.IsDryRun) ProgressFile.Delete(Checkpoint.PathFor(file));
        if (options.Json) PrintJson(done, _failed.Count, _failed.Path);
        else PrintCounts(done);
        return _failed.Count > 0 ? ExitCode.Usage : done.Occupied > 0 ? ExitCode.ConditionFailed : ExitCode.Ok;
    }

    private static string Were(long count) => count == 1 ? "was" : "were";

    private long Total(ImportCounts done) =>
        done.Imported + done.Expired + done.Kept + done.Occupied + done.Locks + _failed.Count;

    private void PrintCounts(ImportCounts done)
    {
        var share = $"{done.Imported:N0} of {Print.Count(Total(done), "line")}";
        terminal.Error.WriteLine(options.IsDryRun ? $"Read {share}; nothing was stored." : $"Imported {share}.");
        if (_storedAgain > 0)
            terminal.Error.WriteLine(
                $"{Print.Count(_storedAgain, "line")} of the interrupted run no longer matched the store, and "
                + $"{Were(_storedAgain)} stored again.");
        if (done.Occupied > 0)
            terminal.Error.WriteLine(
                $"{Print.Count(done.Occupied, "key")} of sequences had other values and {Were(done.Occupied)} kept. "
                + "To add the entries of the file as well, use 'kv push', or import them under another prefix.");
        if (done.Kept > 0)
            terminal.Error.WriteLine($"{Print.Count(done.Kept, "key")} existed and {Were(done.Kept)} kept.");
        if (done.Locks > 0)
            terminal.Error.WriteLine($"{Print.Count(done.Locks, "key")} of locks {Were(done.Locks)} skipped.");
        if (done.Expired > 0)
            terminal.Error.WriteLine(
                $"{Print.Count(done.Expired, "line")} had expired and {Were(done.Expired)} skipped.");
        if (_failed.Count == 0) return;
        terminal.Error.WriteLine(
            $"{Print.Count(_failed.Count, "line")} {Were(_failed.Count)} rejected"
            + (_failed.Path is { } path ? $": see {path}." : "."));
    }

    private void PrintJson(ImportCounts done, int refused, string? file) => Print.Json(terminal.Out, w =>
    {
        w.WriteNumber("lines", Total(done));
        w.WriteNumber("imported", done.Imported);
        w.WriteNumber("expired", done.Expired);
        w.WriteNumber("refused", refused);
        if (options.IfAbsent || done.Kept + done.Occupied > 0) w.WriteNumber("kept", done.Kept + done.Occupied);
        if (done.Locks > 0) w.WriteNumber("locks", done.Locks);
        if (_storedAgain > 0) w.WriteNumber("storedAgain", _storedAgain);
        if (options.IsDryRun) w.WriteBoolean("dryRun", true);
        if (refused > 0 && file is not null) w.WriteString("file", file);
    });
}

/// <param name="AcceptsLoss">Whether an entry is imported although a part of it is lost.</param>
internal sealed record ImportOptions(BulkFormat Format, bool IsDryRun, bool IfAbsent, bool AcceptsLoss, bool Json)
{
    public const string AcceptLoss = "--accept-loss";

    public const string LossAdvice = $"To import it anyway, use {AcceptLoss}.";
}
