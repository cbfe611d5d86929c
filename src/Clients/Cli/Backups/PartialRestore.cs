using OrleansKv.Backups;
using OrleansKv.Cli.Bulk;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Backups;

/// <summary>
/// 'restore --prefix' and '--key': compares some keys of a backup with a cluster that is in use, and writes each on the
/// condition that it is still as it was read. It keeps no progress, because a second run finds what is left to do.
/// </summary>
internal sealed class PartialRestore(
    Terminal terminal, StoreClient client, ServerChoice servers, BackupReader reader, RestoreOptions options,
    RestoredPart part)
{
    /// <summary>The most keys that are compared, and then written, together.</summary>
    private const int Together = 1000;

    /// <summary>The total size of values at which a group of keys to compare is closed early.</summary>
    private const int TogetherBytes = 16 << 20;

    /// <summary>The total size of values at which a write request is full.</summary>
    private const int RequestBytes = 256 * 1024;

    private readonly Dictionary<Fate, long> _counts = Enum.GetValues<Fate>().ToDictionary(fate => fate, _ => 0L);
    private readonly CurrentEntries _current = new(client, servers);
    private readonly StoreClock _clock = new(client, servers, terminal.Time);
    private readonly ImportRoutes _routes = new(servers, client.Access.Application);
    private readonly LargeStateRestore _states = new(client, servers);

    /// <summary>
    /// The chunked grain states still to restore. Finding their chunks takes another pass over the file.
    /// </summary>
    private readonly List<Difference> _chunked = [];

    /// <summary>Whether the keys come from another cluster or application, whose revisions are unrelated.</summary>
    private bool _isForeign;

    /// <summary>The number above which the restored keys' revisions and sequences continue (rule R175).</summary>
    private long _floor;
    private bool _hasFloor;

    /// <summary>When the last of the expired keys expired.</summary>
    private DateTimeOffset? _expired;

    /// <summary>
    /// The number of sequence counters (heads) that are included in the totals although they are outside the requested
    /// keys.
    /// </summary>
    private long _heads;

    private enum Fate
    {
        Created,
        Replaced,

        /// <summary>The counter (head) of a sequence was raised above every position issued so far.</summary>
        Advanced,
        Missing,
        Changed,

        /// <summary>
        /// The counter (head) of a sequence could issue a position again. Only a dry run reports this.
        /// </summary>
        Behind,
        Same,
        Expired,

        /// <summary>The saved or the current value is a claim on a lock, so it is not restored.</summary>
        Lock,

        /// <summary>A client wrote the key after it was compared.</summary>
        Conflict,
        Refused,
    }

    public async Task<int> RunAsync(CancellationToken cancellation)
    {
        const string Again = "Run the same command again to continue.";
        try
        {
            var cluster = await ClusterIdentity.AskAsync(client, servers, terminal.Time, cancellation);
            _isForeign = !cluster.IsOf(reader.Header.ClusterId) || options.Application != client.Access.Application;
            _floor = reader.Header.FloorAt(await _clock.NowAsync(cancellation));

            // Restore the counters (heads) of sequences first, so that no push takes the position of a saved entry.
            if (options.Contents.HasSequences) await RestoreAsync(Selected(heads: true), cancellation);
            await RestoreAsync(Selected(heads: false), cancellation);
            if (_chunked.Count > 0) await RestoreChunkedAsync(cancellation);
        }
        catch (OperationCanceledException)
        {
            throw new CliException(ExitCode.Interrupted, $"Interrupted. {Again}");
        }
        catch (CliException e) when (e.Code is ExitCode.Unavailable or ExitCode.Unknown)
        {
            throw new CliException(e.Code, $"{e.Message} {Again}");
        }
        if (_counts.Values.Sum() == 0) throw new CliException(ExitCode.NotFound, WhyNothing());
        Report();
        if (_expired is { } last && _counts.Values.Sum() == _counts[Fate.Expired] + _heads)
            throw new CliException(
                ExitCode.NotFound,
                $"Nothing {(part.IsDryRun ? "would be" : "was")} restored: "
                + $"{(part.IsPrefix ? "the last of these keys" : "the key")} expired at {last:u}.");
        return _counts[Fate.Refused] > 0 ? ExitCode.Usage
            : !part.IsDryRun && _counts[Fate.Changed] + _counts[Fate.Conflict] > 0 ? ExitCode.ConditionFailed
            : ExitCode.Ok;
    }

    private static string Word(Fate fate) => $"{fate}".ToLowerInvariant();

    /// <summary>
    /// Explains why nothing in the backup matched. The keys may be in another application, or Redis database, than the
    /// one that was named.
    /// </summary>
    private string WhyNothing()
    {
        var others = reader.Entries().Where(entry => !entry.IsDeleted)
            .Where(entry => part.Contains(Applications.Plain(entry.Key).Text))
            .Select(entry => (Application: Applications.NameOf(entry.Key), entry.IsTransient)).Distinct().ToList();
        var what = $"{(part.IsPrefix ? "that begins with " : "")}'{part.Text}'";
        if (others.Contains((options.Application, true)))
            return $"Keys below '{Applications.Transient}' describe the silos that were running, and are not restored.";
        string[] ways = [.. others.Where(other => !other.IsTransient).Select(other => WayTo(other.Application))];
        if (ways.Length == 0) return $"'{reader.Name}' has no key {what}.";
        var searched = options.Application is { } name ? $"in the application {name}" : "outside the applications";
        return $"'{reader.Name}' has no key {what} {searched}, but it has one {string.Join(", and ", ways)}.";

        static string WayTo(string? application) =>
            application is null ? "among the ordinary keys (omit --application)"
            : application.StartsWith(Applications.RedisDatabase, StringComparison.Ordinal)
                ? $"in the Redis database {application[Applications.RedisDatabase.Length..]} "
                    + $"(use --application {application})"
                : $"in the application {application} (use --application {application})";
    }

    private IEnumerable<BackupItem.Entry> Saved(IEnumerable<BackupItem.Entry> entries) =>
        from entry in entries
        where Applications.NameOf(entry.Key) == options.Application && !entry.IsTransient && !entry.IsDeleted
        select options.Application is null ? entry : entry with { Key = Applications.Plain(entry.Key) };

    private IEnumerable<ImportLine> Selected(bool heads) =>
        from entry in Saved(options.Contents.Kept ?? reader.Entries())
        let key = entry.Key.Text
        where part.Contains(key) || (heads && part.NeedsHead(key))
        let expiry = DateTimeOffset.FromUnixTimeMilliseconds(entry.ExpiresAt)
        select new ImportLine(0, 0, new(key, entry.Value, entry.ExpiresAt == 0 ? null : expiry)) into line
        where line.IsHead == heads
        select line;

    private async Task RestoreAsync(IEnumerable<ImportLine> saved, CancellationToken cancellation)
    {
        foreach (var lines in Chunks(saved.Where(IsWritable)))
        {
            var found = await CompareAsync(lines, cancellation);
            var (writes, bytes) = (new List<Difference>(), 0);
            foreach (var line in lines)
            {
                var (fate, unchanged) = found.GetValueOrDefault(line.Key, (Fate.Expired, default));
                if (fate == Fate.Expired && !(_expired > line.Entry.ExpiresAt)) _expired = line.Entry.ExpiresAt;
                if (fate == Fate.Lock && unchanged == Condition.Absent && NeedsReservation(line))
                {
                    writes.Add(new(line.Entry.AsReservation(), fate));
                    continue;
                }
                if (part.IsDryRun || fate is Fate.Same or Fate.Expired or Fate.Lock
                    || (fate is Fate.Changed && !part.Replaces))
                {
                    if (fate != Fate.Same || part.Contains(line.Key)) Note(line.Key, fate);
                    continue;
                }
                var isChunked = LargeStateRestore.HeadOf(line.Entry.Value) is not null;
                var entry = line.Entry with { Value = ValueToWrite(line), Condition = unchanged };
                (isChunked ? _chunked : writes).Add(new(entry, fate));
                if ((bytes += line.ValueBytes) < RequestBytes) continue;
                await WriteAsync(writes, cancellation);
                (writes, bytes) = ([], 0);
            }
            await WriteAsync(writes, cancellation);
        }
    }

    /// <summary>
    /// Whether a saved holder's lock must not be granted before its expiry. Its own cluster would still have the key if
    /// it held the lock, but another one cannot know (rule R178).
    /// </summary>
    private bool NeedsReservation(ImportLine claim) =>
        _isForeign && !part.IsDryRun && LockClaims.IsHolderKey(claim.Key);

    /// <summary>The saved value, except that a head skips the positions issued after the backup.</summary>
    private Value ValueToWrite(ImportLine line) =>
        line.IsHead && SequenceKeys.PositionIn(line.Entry.Value) < _floor ? Value.FromJson(_floor) : line.Entry.Value;

    /// <summary>
    /// Whether a sequence's current head could issue a position again. A head from another cluster is safe only once a
    /// restore has moved it beyond the time of the backup.
    /// </summary>
    private bool IsBehind(ImportLine head, Value current) => SequenceKeys.Advances(head.Entry.Value, current)
        || (_isForeign && SequenceKeys.PositionIn(current) < BackupHeader.Microseconds(reader.Header.Started));

    private static IEnumerable<List<ImportLine>> Chunks(IEnumerable<ImportLine> lines)
    {
        var (chunk, bytes) = (new List<ImportLine>(), 0);
        foreach (var line in lines)
        {
            chunk.Add(line);
            if ((bytes += line.ValueBytes) < TogetherBytes && chunk.Count < Together) continue;
            yield return chunk;
            (chunk, bytes) = ([], 0);
        }
        yield return chunk;
    }

    private async Task RestoreChunkedAsync(CancellationToken cancellation)
    {
        var left = _chunked.GroupBy(state => HeadOf(state).Generation).ToDictionary(same => same.Key);
        var saved = Saved(reader.Entries());
        foreach (var (generation, chunks) in LargeStateRestore.ChunksIn(saved, _chunked.Select(HeadOf)))
        {
            if (!_hasFloor) await RaiseFloorAsync(cancellation);
            foreach (var state in left[generation])
                if (await _states.PrepareAsync(state.Entry, chunks, cancellation) is { } head)
                    await WriteAsync([state with { Entry = head }], cancellation);
                else Note(state.Entry.Key, Fate.Conflict);
            left.Remove(generation);
        }
        foreach (var state in left.Values.SelectMany(same => same))
            Note(state.Entry.Key, Fate.Refused, "The backup lacks parts of this grain state: use another backup.");

        static StateHead HeadOf(Difference state) => LargeStateRestore.HeadOf(state.Entry.Value)!;
    }

    private bool IsWritable(ImportLine line)
    {
        var why = !Key.TryCreate(line.Key, out _, out var error) ? error.Message()
            : line.Entry.Value.ContentType == StateHead.MediaType && StateHead.Of(line.Entry.Value) is null
                ? "This large grain state has an unknown format: it was changed, or written by a newer OrleansKv."
                : null;
        if (why is not null) Note(line.Key, Fate.Refused, why);
        return why is null;
    }

    /// <returns>
    /// For each key that has not expired: how it compares with the cluster, and a condition that holds while the key is
    /// unchanged.
    /// </returns>
    private async Task<Dictionary<string, (Fate, Condition)>> CompareAsync(
        List<ImportLine> lines, CancellationToken cancellation)
    {
        var now = await _clock.NowAsync(cancellation);
        var fates = new Dictionary<string, (Fate, Condition)>();
        var alive = lines.Where(line => !(line.Entry.ExpiresAt <= now)).DistinctBy(line => line.Key)
            .ToDictionary(line => line.Key);
        await foreach (var (key, found) in _current.ReadAsync(alive.Keys, part.Text, cancellation))
            fates[key] = await CompareAsync(alive[key], found, cancellation);
        return fates;
    }

    private async Task<(Fate Fate, Condition Unchanged)> CompareAsync(
        ImportLine line, BackupItem.Entry? found, CancellationToken cancellation)
    {
        var isClaim = line.Entry.IsLockClaim;
        if (found is null) return (isClaim ? Fate.Lock : Fate.Missing, Condition.Absent);
        var ((_, value, expiry), current, unchanged) = (line.Entry, found.Value, Condition.At(found.Revision));
        if (isClaim || found.IsLockClaim) return (Fate.Lock, unchanged);
        if (line.IsHead) return (IsBehind(line, current) ? Fate.Behind : Fate.Same, unchanged);
        if (StateHead.IsNoState(current)) return (StateHead.IsNoState(value) ? Fate.Same : Fate.Missing, unchanged);
        var isSame = current.Equals(value);
        if (LargeStateRestore.HeadOf(value) is { } saved && LargeStateRestore.HeadOf(current) is { } head
            && (saved.Length, saved.Checksum) == (head.Length, head.Checksum))
        {
            if (!await _states.IsWholeAsync(head, cancellation)) return (Fate.Missing, unchanged);
            isSame = true; // whatever its generation
        }
        var expiresAlike = found.ExpiresAt == (expiry?.ToUnixTimeMilliseconds() ?? 0);
        return (isSame && expiresAlike ? Fate.Same : Fate.Changed, unchanged);
    }

    private async Task WriteAsync(List<Difference> writes, CancellationToken cancellation)
    {
        if (writes.Count == 0) return;
        if (!_hasFloor) await RaiseFloorAsync(cancellation);
        var (ends, refusals) = (new LineEnd?[writes.Count], new string?[writes.Count]);
        var puts = new LinePuts(client, failed => refusals[failed.Line] = failed.Reason, _clock) { HasReadKeys = true };
        try
        {
            var parts = _routes.Divide([.. writes.Select((write, i) => new ImportLine(i, i, write.Entry))]);
            await Task.WhenAll(parts.Select(some =>
                puts.PutAsync(some.Lines, some.Servers, (index, end) => ends[index] = end, cancellation)));
        }
        finally
        {
            foreach (var (write, end, refusal) in writes.Zip(ends, refusals))
                if (end is { } known)
                    Note(write.Entry.Key, FateOf(write, known), refusal);
        }
    }

    /// <summary>
    /// Makes future revisions of the restored keys exceed all that their cluster has issued. This is skipped if the
    /// backup is from the same cluster and application, where the revisions of a key never repeat.
    /// </summary>
    private async Task RaiseFloorAsync(CancellationToken cancellation)
    {
        var (target, named) = (new RestoreTarget(terminal, client, servers), client.Access.Application);
        string[] prefixes = options.Contents.HasSequences ? [part.Text, SequenceKeys.Heads] : [part.Text];
        foreach (var prefix in _isForeign ? prefixes : [])
            if (await target.RaiseFloorAsync(_floor, named, prefix, cancellation) is { } why)
                throw CliException.Usage($"Nothing was restored, because the revision floor cannot be raised: {why}.");
        _hasFloor = true;
    }

    private static Fate FateOf(Difference write, LineEnd end) => end switch
    {
        LineEnd.Refused => Fate.Refused,
        LineEnd.Expired => Fate.Expired,
        _ when write.Found == Fate.Lock => Fate.Lock,
        LineEnd.Kept => Fate.Conflict,
        _ when write.Found == Fate.Missing => Fate.Created,
        _ => write.Found == Fate.Behind ? Fate.Advanced : Fate.Replaced,
    };

    private void Note(string key, Fate fate, string? why = null)
    {
        _counts[fate]++;
        if (fate != Fate.Expired && !part.Contains(key)) _heads++;
        if (fate == Fate.Same) return;
        if (options.Json)
            Print.Json(terminal.Out, json =>
            {
                json.WriteString("key", key);
                json.WriteString("state", Word(fate));
                if (why is not null) json.WriteString("detail", why);
            });
        else
            terminal.Out.WriteLine(Print.Visible($"{Word(fate),-8} {key}{(why is null ? "" : $": {why}")}"));
    }

    private void Report()
    {
        if (options.Json)
        {
            Print.Json(terminal.Out, json =>
            {
                foreach (var (fate, count) in _counts) json.WriteNumber(Word(fate), count);
            });
            return;
        }
        var counts = _counts.Where(count => count.Value > 0).Select(count => $"{count.Value:N0} {Word(count.Key)}");
        terminal.Error.WriteLine($"{string.Join(", ", counts)}.{(part.IsDryRun ? " Nothing was written." : "")}");
        if (_counts[Fate.Changed] > 0 && !part.Replaces)
            terminal.Error.WriteLine("Keys that have changed since the backup are kept, unless you add --replace.");
        if (_counts[Fate.Conflict] > 0)
            terminal.Error.WriteLine("Keys that clients wrote during this restore were kept.");
    }

    /// <summary>A saved entry that must be written, and how the cluster differs from it.</summary>
    /// <param name="Entry">The entry, with the condition that its key has not changed since the comparison.</param>
    private sealed record Difference(BulkEntry Entry, Fate Found);
}

/// <summary>The keys that a partial restore covers, and how it treats them.</summary>
/// <param name="Text">A key or a prefix.</param>
/// <param name="Replaces">Changed keys are restored too, not only missing ones.</param>
internal sealed record RestoredPart(string Text, bool IsPrefix, bool Replaces, bool IsDryRun)
{
    public bool Contains(string key) => IsPrefix ? key.StartsWith(Text, StringComparison.Ordinal) : key == Text;

    /// <summary>
    /// Whether the key is the counter (head) of a sequence that may have entries among the selected keys.
    /// </summary>
    public bool NeedsHead(string key) => SequenceKeys.PrefixOfHead(key) is { } sequence && (IsPrefix
        ? Contains(sequence)
            || (Text.StartsWith(sequence, StringComparison.Ordinal) && Text[sequence.Length..].All(char.IsAsciiDigit))
        : SequenceKeys.PrefixOfEntry(Text) == sequence);
}
