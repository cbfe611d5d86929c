using System.Text.Json;
using System.Threading.Channels;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Bulk;

/// <param name="Number">The number of its entry, from 1.</param>
/// <param name="Line">The line where it begins.</param>
internal sealed record ImportLine(long Number, long Line, BulkEntry Entry)
{
    public string Key => Entry.Key;

    /// <summary>Whether the line sets a sequence's counter (head), the key that records its last position.</summary>
    public bool IsHead =>
        SequenceKeys.PrefixOfHead(Key) is not null && SequenceKeys.PositionIn(Entry.Value) is not null;

    public int ValueBytes => Entry.Value.Bytes.Length;
}

/// <summary>
/// Writes lines with distinct keys in one batch, and retries individually those that the batch did not store.
/// </summary>
internal sealed class LinePuts(StoreClient client, Action<FailedLine> failed, StoreClock clock)
{
    /// <summary>
    /// The batch size at which splitting stops: if a node refuses a batch this small, its lines are sent one by one.
    /// </summary>
    public const int ShortBatch = 16;

    /// <summary>
    /// Whether the caller has just read the keys, so that a line rarely finds a key that it expects to be absent. Such
    /// a line is then as safe as any conditional write of kv, and saves the transaction that stores a receipt.
    /// </summary>
    public bool HasReadKeys { get; init; }

    private sealed record Put(ImportLine Line, PreparedOperation Operation)
    {
        /// <summary>
        /// Whether a delayed attempt can still create the key after a retry has found it. Without a receipt, that retry
        /// leaves no trace, so its rejection is not final.
        /// </summary>
        public bool MayApplyLate => Operation.Change is { KeepsReceipt: false, Condition.Kind: ConditionKind.Absent };
    }

    /// <exception cref="CliException">No server answered, or their disks are full: no line is at fault.</exception>
    public async Task PutAsync(
        IReadOnlyList<ImportLine> lines, ServerChoice servers, Action<long, LineEnd> ended,
        CancellationToken cancellation)
    {
        var puts = new List<Put>(lines.Count);
        foreach (var line in lines)
        {
            var left = await clock.UntilAsync(line.Entry.ExpiresAt, cancellation);
            if (OptionsFor(line, left) is not { } options) ended(line.Number, LineEnd.Expired);
            else if (line.IsHead) ended(line.Number, await AdvanceAsync(line, options, servers, cancellation));
            else if (options.Condition == Condition.Always && LockClaims.MayBeClaim(line.Key))
                ended(line.Number, await PutUnlessLockedAsync(line, options, servers, cancellation));
            else puts.Add(new(line, new BatchOperation.Set(line.Key, line.Entry.Value, options).Prepare()));
        }
        var sent = clock.Machine.GetTimestamp();
        var ends = puts.Count > 1 ? await PutBatchAsync(puts, servers, cancellation) : [null];
        foreach (var (put, end) in puts.Zip(ends))
            ended(put.Line.Number, end ?? await PutOneAsync(put, Age(), servers, cancellation));

        // The batch may have stored the line. Without an age, a busy key could store it a second time (rule R60).
        TimeSpan? Age() => puts.Count > 1 ? clock.Machine.GetElapsedTime(sent) + TimeSpan.FromMilliseconds(1) : null;
    }

    /// <param name="left">The time until the line expires; null if it never does.</param>
    /// <returns>Null if the line has expired.</returns>
    private WriteOptions? OptionsFor(ImportLine line, TimeSpan? left)
    {
        if (left <= TimeSpan.Zero) return null;
        var isNever = left is null || left > Limits.TimeToLive; // as in the client's cache: the year 9999 means never
        // The batch and an individual retry share this idempotency key, so the line is stored only once.
        return new()
        {
            IdempotencyKey = Guid.NewGuid().ToString("N"),
            // A line that finds its key leaves no id there, so a delayed attempt could recreate the key after a delete.
            NeedsNoReceipt = HasReadKeys || line.Entry.Condition.Kind != ConditionKind.Absent,
            Condition = line.Entry.Condition,
            ExpiresAt = isNever ? null : line.Entry.ExpiresAt,
        };
    }

    /// <returns>How each line has ended; null if it must be sent alone.</returns>
    private async Task<LineEnd?[]> PutBatchAsync(List<Put> puts, ServerChoice servers, CancellationToken cancellation)
    {
        var request = BatchRequest.Request([.. puts.Select(put => put.Operation)]);
        var reply = await client.SendAsync(servers, request, cancellation);
        if (reply.Status is 400 or 413 && puts.Count > ShortBatch) // a node or a proxy may take only shorter ones
            return
            [
                .. await PutBatchAsync(puts[..(puts.Count / 2)], servers, cancellation),
                .. await PutBatchAsync(puts[(puts.Count / 2)..], servers, cancellation),
            ];
        if (!reply.Succeeded) return new LineEnd?[puts.Count];
        using var answer = BatchResults.Parse(reply.Body);
        return [.. BatchResults.ResultsIn(answer).Zip(puts, LineEndOf)];

        LineEnd? LineEndOf(JsonElement result, Put put) => result.GetProperty("status").GetInt32() switch
        {
            >= 200 and < 300 => LineEnd.Imported,
            412 when reply.Lost is null || !put.MayApplyLate => LineEnd.Kept,
            _ => null,
        };
    }

    private async Task<LineEnd> PutOneAsync(
        Put put, TimeSpan? age, ServerChoice servers, CancellationToken cancellation)
    {
        var request = KeyRequests.Change(put.Operation) with { Age = age };
        var reply = await client.SendAsync(servers, request, cancellation);
        if (reply.Status == 412 && age is not null && put.MayApplyLate)
            throw new CliException(
                ExitCode.Unknown,
                $"Outcome unknown: a client has written '{put.Line.Key}', but a delayed attempt may still create that "
                + "key if it is deleted.");
        return reply.Status == 412 ? LineEnd.Kept : EndOf(put.Line, reply);
    }

    /// <summary>Writes data under a key that is named like a lock's, unless a lock is using that key.</summary>
    private async Task<LineEnd> PutUnlessLockedAsync(
        ImportLine line, WriteOptions options, ServerChoice servers, CancellationToken cancellation)
    {
        while (true)
        {
            var read = await client.SendAsync(servers, KeyRequests.Get(Key.From(line.Key), raw: true), cancellation);
            if (!read.Succeeded && read.Status != 404) return EndOf(line, read);
            if (read.Succeeded && LockClaims.IsClaim(line.Key, new(read.Body, Value.Json), read.ExpiresAt is not null))
                return LineEnd.Lock;
            var unchanged = options with
            {
                Condition = read.Succeeded ? Condition.At(read.Revision!.Value) : Condition.Absent,
                IdempotencyKey = null,
            };
            var put = new BatchOperation.Set(line.Key, line.Entry.Value, unchanged).Prepare();
            var reply = await client.SendAsync(servers, KeyRequests.Change(put), cancellation);
            if (reply.Status != 412) return EndOf(line, reply);
        }
    }

    /// <summary>
    /// Raises the counter (head) of a sequence to the imported position, unless it is already there or beyond.
    /// </summary>
    private async Task<LineEnd> AdvanceAsync(
        ImportLine head, WriteOptions options, ServerChoice servers, CancellationToken cancellation)
    {
        var (get, saved) = (KeyRequests.Get(Key.From(head.Key), raw: true), head.Entry.Value);
        var create = new BatchOperation.Set(head.Key, saved, options with { Condition = Condition.Absent });
        var reply = await SendAsync(create);
        if (reply.Status != 412) return EndOf(head, reply);
        reply = await client.SendAsync(servers, get, cancellation);
        var current = new Value(reply.Body, Value.Json);
        if (!reply.Succeeded || !SequenceKeys.Advances(saved, current)) return EndOf(head, reply);
        if (options.Condition == Condition.Absent && SequenceKeys.PositionIn(current) is null) return LineEnd.Kept;
        // A compare-and-set could lose to concurrent pushes forever. An increment at worst skips a few positions.
        return EndOf(head, await SendAsync(SequenceKeys.PositionIn(current) is { } position
            ? new BatchOperation.Increment(head.Key, SequenceKeys.PositionIn(saved)!.Value - position)
            : new BatchOperation.Set(head.Key, saved, WriteOptions.IfRevision(reply.Revision!.Value))));

        Task<KvReply> SendAsync(BatchOperation change) =>
            client.SendAsync(servers, KeyRequests.Change(change.Prepare()), cancellation);
    }

    private LineEnd EndOf(ImportLine line, KvReply reply)
    {
        if (reply.Succeeded) return LineEnd.Imported;
        // A full disk, a revoked token: the line is not at fault, and the next one would fail too.
        if (reply.Status is 401 or >= 500) throw StoreClient.FailureOf(reply);
        failed(FailedLine.Of(line.Number, line.Line, line.Key, ProblemText.Describe(reply)));
        return LineEnd.Refused;
    }
}

/// <summary>
/// The bounded queue of lines for one import worker. The worker takes whatever has arrived, without waiting for a full
/// batch.
/// </summary>
internal sealed class ImportLane : IDisposable
{
    /// <summary>The maximum number of lines in one request, and the capacity of the queue.</summary>
    private const int Lines = 256;

    /// <summary>The total size of values at which a request ends and the queue blocks. This bounds memory.</summary>
    private const int Bytes = 512 * 1024;

    private readonly Channel<ImportLine> _lines = Channel.CreateBounded<ImportLine>(Lines);
    private readonly SemaphoreSlim _room = new(1, 1);
    private long _waiting;

    public void Complete() => _lines.Writer.TryComplete();

    public async Task AddAsync(ImportLine line, CancellationToken cancellation)
    {
        while (Interlocked.Read(ref _waiting) > Bytes) await _room.WaitAsync(cancellation);
        Interlocked.Add(ref _waiting, line.ValueBytes);
        await _lines.Writer.WriteAsync(line, cancellation);
    }

    /// <returns>Lines of different keys, so that they may be put in any order; none at the end.</returns>
    public async Task<IReadOnlyList<ImportLine>> TakeAsync(CancellationToken cancellation)
    {
        var (taken, keys, bytes) = (new List<ImportLine>(), new HashSet<string>(), 0L);
        if (!await _lines.Reader.WaitToReadAsync(cancellation)) return taken;
        while (taken.Count < Lines && bytes < Bytes && _lines.Reader.TryPeek(out var next) && keys.Add(next.Key))
        {
            _lines.Reader.TryRead(out _);
            taken.Add(next);
            bytes += next.ValueBytes;
        }
        Interlocked.Add(ref _waiting, -bytes);
        if (_room.CurrentCount == 0) _room.Release();
        return taken;
    }

    public void Dispose() => _room.Dispose();
}
