namespace OrleansKv.Client;

/// <summary>
/// The requests of one caller to the holder's key: create, renew, delete. Each is conditional, so one that arrives late
/// cannot harm another holder; an unknown outcome is resolved by reading the caller's id from the key.
/// </summary>
internal sealed class LockClaim(IKeyValueClient client, string key, LockOptions options)
{
    /// <summary>The deadline of a request that is retried anyway: a node that hangs costs no more.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    /// <summary>The pause after a request that failed.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <summary>After this time a release gives up, and the lock expires instead.</summary>
    private static readonly TimeSpan ReleaseTime = TimeSpan.FromSeconds(5);

    /// <summary>Renewals that may be too slow before an acquisition fails.</summary>
    private const int Confirmations = 3;

#pragma warning disable RS0030 // unique among all clients
    private readonly string _id = Guid.NewGuid().ToString("N");
#pragma warning restore RS0030
    private long _revision;
    private long _deadline;

    /// <summary>A request of this claim has created the key, may have, or still may.</summary>
    private bool _mayExist;

    /// <summary>
    /// Gets the id and the clock of each claim, and returns the clock to use. Only the test cluster sets it: when it
    /// advances the store's time, the leases of all clients in its process must age as well.
    /// </summary>
    public static Func<string, TimeProvider, TimeProvider>? WrapClock { get; set; }

    /// <summary>The clock of this claim and of its lease. It is first read before the first request.</summary>
    public TimeProvider Time => field ??= WrapClock?.Invoke(_id, options.TimeProvider) ?? options.TimeProvider;

    public long Token { get; private set; }

    /// <summary>What renewals write. No request creates the key with it, so once it is gone it never returns.</summary>
    public Value Renewal => new LockRecord(options.Value, _id, Token).ToValue();

    /// <summary>The key has had the value <see cref="Renewal"/>.</summary>
    public bool WasRenewed { get; private set; }

    /// <summary>The timestamp up to which the store does not let the lock expire, with a margin.</summary>
    public long Deadline => Volatile.Read(ref _deadline);

    public TimeSpan Left => Time.GetElapsedTime(Time.GetTimestamp(), Deadline);

    /// <summary>Not cancelable: the caller must learn whether there is something to release.</summary>
    /// <returns>True if the lock is held, with at least half of its validity left.</returns>
    /// <exception cref="KeyValueException">The store did not answer in time; the call may be retried.</exception>
    public async Task<bool> TryAcquireAsync()
    {
        if (!await TryCreateAsync().ConfigureAwait(false)) return false;
        for (var renewals = 0; Left < options.Validity / 2; renewals++)
        {
            if (renewals == Confirmations)
                throw new StoreUnavailableException(
                    "a write takes too long for the time to live of the lock; choose a longer one.");
            if (!await RenewAsync(null, CancellationToken.None).ConfigureAwait(false)) return false;
        }
        return true;
    }

    /// <returns>False if the key is gone, or belongs to another holder.</returns>
    /// <exception cref="KeyValueException">The store did not confirm it; the deadline is unchanged.</exception>
    public async Task<bool> RenewAsync(TimeSpan? maxWait, CancellationToken cancellation)
    {
        var record = new LockRecord(options.Value, _id, Token);
        while (true)
        {
            var change = WriteOptions.IfRevision(_revision) with
            {
                TimeToLive = options.TimeToLive,
                Deadline = maxWait,
            };
            var sent = Time.GetTimestamp();
            var result = await client.TrySetAsync(key, record.ToValue(), change, cancellation).ConfigureAwait(false);
            if (result is not WriteResult.ConditionFailed failed)
            {
                Confirm(result.OrThrow(key).Revision, sent);
                return WasRenewed = true;
            }
            if (failed.Revision is null) return false;
            // An earlier renewal may have been applied. The id alone would not prove it: a delayed request can create
            // the key again after another caller held it. Only renewals write the token.
            var read = await client.TryGetAsync(key, new() { Deadline = maxWait }, cancellation).ConfigureAwait(false);
            if (read.OrThrow() is not { } found || LockRecord.Read(found.Value) != record) return false;
            _revision = found.Revision;
        }
    }

    /// <summary>Whether a value of the key was written by a renewal of this claim.</summary>
    public bool IsRenewal(Value value) => LockRecord.Read(value) == new LockRecord(options.Value, _id, Token);

    /// <summary>Deletes the key if it belongs to this claim. Never throws: the key expires in any case.</summary>
    public async Task ReleaseAsync()
    {
        var start = Time.GetTimestamp();
        while (_mayExist && Time.GetElapsedTime(start) < ReleaseTime)
        {
            try
            {
                if (await TryDeleteAsync().ConfigureAwait(false)) return;
            }
            catch (KeyValueException e) when (IsOutage(e))
            {
                await Task.Delay(Pause, Time).ConfigureAwait(false);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                return; // the client is disposed, or its token revoked
            }
        }
    }

    /// <summary>Whether retrying the request may help.</summary>
    public static bool IsOutage(KeyValueException e) =>
        e is StoreUnavailableException or ChangeNotAppliedException or OutcomeUnknownException;

    private async Task<bool> TryCreateAsync()
    {
        var (mayHaveExisted, sent) = (_mayExist, Time.GetTimestamp());
        (_mayExist, _revision) = (true, 0);
        var result = await client.TrySetAsync(
            key, new LockRecord(options.Value, _id, null).ToValue(),
            WriteOptions.IfAbsent with { TimeToLive = options.TimeToLive }).ConfigureAwait(false);
        if (result is WriteResult.Committed created)
        {
            Token = created.Revision;
            Confirm(created.Revision, sent);
            return true;
        }
        _mayExist = mayHaveExisted || result is WriteResult.Unknown;
        if (result is not (WriteResult.ConditionFailed or WriteResult.Unknown)) result.OrThrow(key);
        if (!_mayExist) return false;
        if ((await client.TryGetAsync(key).ConfigureAwait(false)).OrThrow() is not { } found)
            return result is WriteResult.Unknown unknown ? throw new OutcomeUnknownException(unknown.Reason) : false;
        var record = LockRecord.Read(found.Value);
        if (record.Id != _id) return false;
        // Which request created it is unknown, and so is its age: it has no time left until it is renewed.
        (Token, _revision, _deadline) = (record.HolderAt(found.Revision).Token, found.Revision, sent);
        return true;
    }

    /// <returns>False if a renewal came in between.</returns>
    private async Task<bool> TryDeleteAsync()
    {
        if (_revision == 0)
        {
            var read = await client.TryGetAsync(key, new() { Deadline = MaxWait }).ConfigureAwait(false);
            if (read.OrThrow() is not { } found || LockRecord.Read(found.Value).Id != _id) return true;
            _revision = found.Revision;
        }
        var change = WriteOptions.IfRevision(_revision) with { Deadline = MaxWait };
        var result = await client.TryDeleteAsync(key, change).ConfigureAwait(false);
        if (result is WriteResult.ConditionFailed { Revision: not null })
        {
            _revision = 0;
            return false;
        }
        result.FoundOrThrow(key);
        return true;
    }

    /// <param name="sent">Taken before the request: the time to live cannot have begun earlier.</param>
    private void Confirm(long revision, long sent)
    {
        _revision = revision;
        Volatile.Write(ref _deadline, sent + (long)(options.Validity.TotalSeconds * Time.TimestampFrequency));
    }
}
