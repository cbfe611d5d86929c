namespace OrleansKv.Client;

/// <summary>
/// Creates, renews and deletes a lock's holder key for one caller. Each write is conditional, so a delayed one cannot
/// harm another holder. An unknown outcome is resolved by checking whether the key contains this caller's id.
/// </summary>
internal sealed class LockClaim(IKeyValueClient client, string key, LockOptions options)
{
    /// <summary>Enough time for a request at a healthy node.</summary>
    public static readonly TimeSpan UsualWait = TimeSpan.FromSeconds(2);

    /// <summary>The pause after a request that failed.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <summary>How long to keep trying to release the lock before leaving it to expire.</summary>
    private static readonly TimeSpan ReleaseTime = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How many renewals an acquisition tries before it fails, if each is so slow that less than half of the lease's
    /// validity remains.
    /// </summary>
    private const int Confirmations = 3;

#pragma warning disable RS0030 // unique among all clients
    private readonly string _id = Guid.NewGuid().ToString("N");
#pragma warning restore RS0030
    private long _revision;
    private long _deadline;

    /// <summary>Whether one of this caller's requests has created the holder key, may have, or still may.</summary>
    private bool _mayExist;

    /// <summary>
    /// A test hook that replaces a lease's clock, given the caller's id and its original clock. When the test cluster
    /// advances the store's time, the leases of all clients in its process must age as well.
    /// </summary>
    public static Func<string, TimeProvider, TimeProvider>? WrapClock { get; set; }

    /// <summary>
    /// The clock for this lock attempt and the resulting lease. It is initialized before the first request is sent.
    /// </summary>
    public TimeProvider Time => field ??= WrapClock?.Invoke(_id, options.TimeProvider) ?? options.TimeProvider;

    public long Token { get; private set; }

    /// <summary>How long the latest write for this lock took.</summary>
    public TimeSpan RoundTrip { get; set; }

    /// <summary>
    /// The deadline for lock requests that will be retried. It limits the time lost on a node that hangs, and grows if
    /// all answers are late.
    /// </summary>
    public TimeSpan MaxWait =>
        TimeSpan.FromTicks(Math.Clamp(2 * RoundTrip.Ticks, UsualWait.Ticks, 4 * UsualWait.Ticks));

    /// <summary>
    /// The value that renewals write to the holder key. The key is never created with this value, so a delayed request
    /// cannot bring it back once it is gone.
    /// </summary>
    public Value Renewal => new LockRecord(options.Value, _id, Token).ToValue();

    /// <summary>
    /// Whether a renewal has succeeded under the current token, so that the holder key has had the value
    /// <see cref="Renewal"/>.
    /// </summary>
    public bool WasRenewed { get; private set; }

    /// <summary>The timestamp until which the lock is certain not to expire, less a safety margin.</summary>
    public long Deadline => Volatile.Read(ref _deadline);

    public TimeSpan Left => Time.GetElapsedTime(Time.GetTimestamp(), Deadline);

    /// <summary>
    /// Tries once to acquire the lock. It cannot be canceled, because the caller must learn whether there is a lock to
    /// release.
    /// </summary>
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

    /// <summary>Renews the lock's time to live, and extends the local deadline.</summary>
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
        // This attempt may get a new token, which no earlier renewal has written.
        WasRenewed = false;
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
        // The key is ours, but we do not know which request created it, or when. Assume that it has no time left until
        // it is renewed.
        (Token, _revision, _deadline) = (record.TokenAt(found.Revision), found.Revision, sent);
        return true;
    }

    /// <summary>Deletes the holder key if it belongs to this caller.</summary>
    /// <returns>
    /// False if the key's revision has changed, as after a late renewal, so the call must be repeated.
    /// </returns>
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

    /// <summary>Records a committed write of the holder key, and extends the local deadline.</summary>
    /// <param name="sent">
    /// The timestamp from just before the request. The time to live cannot have begun earlier.
    /// </param>
    private void Confirm(long revision, long sent)
    {
        _revision = revision;
        RoundTrip = Time.GetElapsedTime(sent);
        Volatile.Write(ref _deadline, sent + (long)(options.Validity.TotalSeconds * Time.TimestampFrequency));
    }
}
