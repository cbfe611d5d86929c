using System.Buffers.Binary;

namespace OrleansKv.Engine;

/// <summary>
/// Commits a group of pushes onto one sequence as one transaction. It locks the head (the key that holds the last
/// position), then the keys of the new entries, and writes them all. So positions are committed in order, and none is
/// used twice.
/// </summary>
/// <remarks>
/// A key remembers only its last few operation ids, so the head of a busy sequence would forget an id within
/// milliseconds. Each id therefore gets its own receipt key, whose tombstone stores the position for a retry. No
/// listing or backup shows that tombstone, and it is erased like any other.
/// </remarks>
/// <param name="pushes">The pushes, each already checked against its own caller's permissions and limits.</param>
internal sealed class SequenceTransaction(StoreEngine engine, Key prefix, List<Push> pushes)
{
    /// <summary>
    /// The prefix of the keys that record each push's result for its retries. It is followed by a hash of the
    /// sequence's prefix and the operation id. The record is the position and the request's fingerprint, big-endian.
    /// </summary>
    private const string Receipts = "_receipts/";

    /// <summary>
    /// The maximum number of pushes in one transaction. Each needs up to two keys, and the sequence's last position
    /// needs one more.
    /// </summary>
    private const int MaxPushes = (Limits.SmallTransactionKeys - 1) / 2;

    /// <summary>
    /// The most bytes of values in one transaction. The rest of the 1 MiB commit record is left for the keys.
    /// </summary>
    private const int MaxBytes = Limits.ValueBytes / 2;

    private static readonly HashSet<int> OnlyHead = [0];

    private readonly bool _hasDelays = pushes.Exists(push => push.Put.Delay > TimeSpan.Zero);
    private readonly Result<Outcome>[] _results = new Result<Outcome>[pushes.Count];

    /// <summary>
    /// For each push that is a retry, the result of its earlier attempt. It stands even if the other pushes fail, as on
    /// a full disk.
    /// </summary>
    private readonly Outcome?[] _earlier = new Outcome?[pushes.Count];

    /// <summary>
    /// The unrestricted caller that runs the transaction. A client needs permission only for the sequence's prefix, but
    /// the last position and the retry records are stored outside it.
    /// </summary>
    private readonly Caller _caller = pushes[0].Caller.Unrestricted() with
    {
        Arrival = pushes[0].Caller.Arrival with
        {
            Deadline = pushes.Select(push => push.Caller.Arrival.Deadline).Where(at => !at.IsNone).DefaultIfEmpty()
                .MinBy(at => at.Milliseconds),
        },
    };

    /// <summary>
    /// Whether the last attempt wrote nothing, because the stored last position is missing or an entry beyond it
    /// already exists.
    /// </summary>
    private bool _isHeadBehind;

    private SequenceHead Head => field ??= new(engine, _caller, prefix.Text);

    /// <summary>
    /// Whether another push fits into a transaction. A retry of a push in the same group does not: it waits for the
    /// next transaction, which finds the recorded result.
    /// </summary>
    public static bool HasRoom(List<Push> group, Push next) => group.Count < MaxPushes
        && group.Append(next).Sum(push => push.Put.Value!.Bytes.Length) <= MaxBytes
        && !(next.HasId && group.Exists(push => push.Put.Id == next.Put.Id));

    /// <summary>Names the key that records the result of a request to a sequence for its retries.</summary>
    public static Key ReceiptKeyOf(Key prefix, string request) =>
        Key.From($"{Receipts}{IdempotencyKeys.ToOperationId(prefix, request)}");

    /// <returns>The result of each push.</returns>
    public async Task<Result<Outcome>[]> RunAsync()
    {
        if (await Head.PrepareAsync(_hasDelays) is { } unprepared) return ForAll(unprepared);
        var plan = new TransactionPlan([Head.Key], OnlyHead, (states, now) => new(Decide(states, now)))
        {
            MoreKeys = states => Head.LastIn(states[0]) is { } last ? KeysAfter(last) : [],
            Requests = [.. pushes.Where(push => push.HasId).Select(push => (push.Put, push.Caller.Arrival))],
        };
        for (var tries = 0; tries < SequenceHead.MaxTries; tries++)
        {
            var ended = await engine.TransactAsync(_caller, plan, CancellationToken.None);
            if (ended.Value is not Outcome.Committed) return ForAll(ended);
            if (!_isHeadBehind) return _results;
            if (await Head.CatchUpAsync() is { } failure) return ForAll(failure);
        }
        return ForAll(Head.Overtaken);
    }

    private Result<Outcome>[] ForAll(Result<Outcome> result)
    {
        for (var i = 0; i < _results.Length; i++) _results[i] = _earlier[i] is { } earlier ? earlier : result;
        return _results;
    }

    /// <summary>
    /// The further keys to lock: an entry for each push, and then a retry record for each push that has an id.
    /// </summary>
    private List<Key> KeysAfter(long last) =>
    [
        .. pushes.Select((push, i) => Head.KeyAt(last + 1 + i, push.Put)),
        .. pushes.Where(push => push.HasId).Select(push => ReceiptKeyOf(prefix, $"{push.Put.Id}")),
    ];

    private TransactionDecision Decide(IReadOnlyList<KeyState> states, UnixTime now)
    {
        var taken = Enumerable.Range(1, Math.Min(pushes.Count, states.Count - 1))
            .LastOrDefault(i => states[i].Value is not null);
        _isHeadBehind = taken > 0 || Head.IsMissing(states[0]);
        if (Head.LastIn(states[0]) is not { } last)
        {
            ForAll(Head.Malformed);
            return TransactionDecision.None;
        }
        if (taken > 0)
        {
            Head.NoteTaken(last + taken);
            return TransactionDecision.None;
        }
        var (updates, added, receipt) = (new List<KeyUpdate>(), 0, pushes.Count);
        foreach (var (i, push) in pushes.Index())
        {
            if (push.HasId && Earlier(push, states[++receipt]) is { } earlier)
            {
                _results[i] = _earlier[i] = earlier;
                continue;
            }
            if (push.RefusalIfNew is { } refusal)
            {
                _results[i] = refusal;
                continue;
            }
            // A push moves up into the position that a retry leaves free, unless the locked keys are not all alike.
            added = _hasDelays ? i + 1 : added + 1;
            updates.Add(new(added, push.Put.Value, push.Put.ExpiringFrom(now).Expiry));
            if (push.HasId) updates.Add(new(receipt, null) { Receipt = ReceiptOf(last + added, push.Put) });
            _results[i] = new Outcome.Committed(0, true, last + added);
        }
        if (added > 0) updates.Add(new(0, Value.FromJson(last + added)));
        return new(updates);
    }

    /// <summary>Looks up the result of an earlier attempt at a push.</summary>
    /// <returns>Null if no earlier attempt of the push has committed.</returns>
    private Outcome? Earlier(Push push, KeyState key)
    {
        if (key.Receipt is not { Bytes: { Length: sizeof(long) + sizeof(uint) } receipt })
            return push.Caller.Arrival.AgeOf(push.Put, engine.Time) >= engine.Grace
                || key.MayHaveLost.Contains(push.Put.Id)
                ? Outcome.Forgotten
                : null;
        var fingerprint = BinaryPrimitives.ReadUInt32BigEndian(receipt.Span[sizeof(long)..]);
        return fingerprint == 0 || push.Put.Fingerprint == 0 || fingerprint == push.Put.Fingerprint
            ? new Outcome.Committed(0, true, BinaryPrimitives.ReadInt64BigEndian(receipt.Span))
            : new Outcome.IdempotencyMismatch();
    }

    private static Value ReceiptOf(long position, Change put)
    {
        var bytes = new byte[sizeof(long) + sizeof(uint)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, position);
        BinaryPrimitives.WriteUInt32BigEndian(bytes.AsSpan(sizeof(long)), put.Fingerprint);
        return new(bytes, Value.Binary);
    }
}
