using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Watching;

/// <summary>Tracks what one watch has delivered, and creates each event with the token that resumes after it.</summary>
internal sealed class WatchCursor
{
    private readonly WatchContext _context;
    private readonly DeliveredRevisions _delivered = new();

    /// <summary>Tracks the delivered revisions of a history watch; null in an ordinary watch.</summary>
    private RevisionTrail? _trail;

    /// <summary>How many times the store's time had jumped backward at the start or the last resync.</summary>
    private int _stepsBack;

    /// <summary>
    /// The sequence number after which this watch may use the feed's records of catch-up progress (watermarks);
    /// MaxValue while the watch is behind.
    /// </summary>
    private long _watermarksAfter;

    public WatchCursor(WatchContext context, Subscription subscription, WatchQuery query, WatchToken start)
    {
        _context = context;
        Subscription = subscription;
        Token = start;
        LastEventAt = context.Clock.Now;
        StaleUpTo = context.Reads.Ticket;
        var isNew = query.Token is null;
        _stepsBack = _context.Steps.StepsBack;
        // An ordinary watch's token has no start time, so a history watch that resumes from one starts at time 0.
        if (query.History) _trail = isNew ? TrailFromNow() : new(start.Trail ?? new(From: 0, []));
        _watermarksAfter = isNew ? context.Feed.WatermarkNumber : long.MaxValue;
    }

    public Subscription Subscription { get; }

    public Interest Interest => Subscription.Audience.Interest;

    /// <summary>Whether the watch has yet to reach the recent changes of the feed.</summary>
    public bool IsBehind => _watermarksAfter == long.MaxValue;

    public WatchToken Token { get; set; }

    /// <summary>Why the changes after the token cannot be delivered; null when they can.</summary>
    public string? ResyncReason
    {
        get => field ??= SpansAStepBack ? "The clocks of the cluster were set back." : null;
        set;
    }

    /// <summary>
    /// The ticket of the last shared read that this watch must not use. Such reads may be older than what its client
    /// has received from another node or a snapshot page.
    /// </summary>
    public long StaleUpTo { get; set; }

    public long LastEventAt { get; private set; }

    /// <summary>The change number of this replica up to which everything has been delivered.</summary>
    public long Position => Token.Positions[_context.Replicas.Self];

    /// <summary>
    /// Whether the clocks were set back during a history watch. New revisions could then look older than the watch, and
    /// be skipped (rule R152).
    /// </summary>
    private bool SpansAStepBack => _trail is not null && (_stepsBack != _context.Steps.StepsBack
        || FutureTimes.IsAhead(_trail.Position.From, _context.StoreTime.Median.Latest));

    /// <summary>
    /// The values that were delivered, by which renewals are recognized; null unless the watch skips renewals.
    /// </summary>
    private DeliveredValues? Values => Subscription.Audience.Values;

    /// <summary>Makes a history watch begin after this revision of the key.</summary>
    public void Skip(Key key, long revision) => _trail?.Skip(key, revision);

    /// <summary>Notes whether the last page came from the recent changes of the feed, or the watch is behind.</summary>
    public void NotePage(bool isRecent)
    {
        if (!isRecent) _watermarksAfter = long.MaxValue;
        else if (IsBehind) _watermarksAfter = _context.Feed.WatermarkNumber;
    }

    public WatchEvent Resync(string reason)
    {
        ResyncReason = null;
        _delivered.Clear();
        _stepsBack = _context.Steps.StepsBack;
        Values?.Forget(Subscription.Seat);
        if (_trail is not null) _trail = TrailFromNow();
        _watermarksAfter = _context.Feed.WatermarkNumber;
        Token = Token with
        {
            Positions = _context.Feed.Now(),
            After = "",
            Epoch = Math.Max(Token.Epoch, _context.Replicas.Terms.Epoch),
        };
        return NewEvent(WatchKind.Resync, reason: reason);
    }

    /// <summary>
    /// Whether to deliver the entry: false for duplicates, skipped renewals, and entries older than a delivered clear.
    /// </summary>
    public bool MustDeliver(Key key, Entry entry) =>
        _trail is null && entry.Epoch >= ClearEpochs.Of(key, Token.Epoch) && _delivered.TryAdd(key, entry.Revision)
        && Values?.TryAdd(Subscription.Seat, key, entry) != false;

    /// <summary>
    /// The events for an entry in a history watch. Their tokens do not advance past the key, so a watch that resumes
    /// between them reads it again (rule R139).
    /// </summary>
    /// <param name="after">The previous key of the snapshot in progress; null outside a snapshot.</param>
    public IEnumerable<WatchEvent> RevisionsOf(Key key, Entry? entry, string? after)
    {
        if (_trail is null || entry is null || entry.Epoch < ClearEpochs.Of(key, Token.Epoch)) return [];
        var history = HistoryRules.Visible(
            entry, _context.Policies.Last.RuleOf(key), _context.StoreTime.Median.Earliest);
        return history is null ? [] : _trail.EventsOf(key, entry, history).Select(WithToken);

        WatchEvent WithToken(WatchEvent revision) => revision with { Token = NextToken(Token with { After = after }) };
    }

    private RevisionTrail TrailFromNow() => new(new(_context.StoreTime.Median.Earliest, []));

    /// <summary>Records that this replica's changes up to the given number have been delivered.</summary>
    public void Advance(long change)
    {
        var positions = Token.Positions;
        if (change > positions[_context.Replicas.Self]) positions = positions.With(_context.Replicas.Self, change);
        if (_context.Feed.ReachedBy(change, _watermarksAfter) is { } peers) positions = positions.Merge(peers);
        if (!ReferenceEquals(positions, Token.Positions)) Token = Token with { Positions = positions };
    }

    /// <summary>Records that a peer's changes up to the given number have been delivered.</summary>
    public void Advance(IReplicaLink peer, long change)
    {
        if (change > Token.Positions[peer.Node])
            Token = Token with { Positions = Token.Positions.With(peer.Node, change) };
    }

    /// <returns>The clear event that must precede an entry of this epoch; null if already delivered.</returns>
    public async ValueTask<WatchEvent?> ClearBeforeAsync(long epoch, CancellationToken cancellation)
    {
        // A clear does not affect the keys of an application (rule R61).
        if (epoch <= Token.Epoch || Interest.IsOfApplication) return null;

        // Until a majority has stored the clear, a read could still return keys that the watch reported as gone.
        while (!await Majority.InstallAsync(_context.Replicas, epoch)) await _context.PauseAsync(cancellation);
        Token = Token with { Epoch = epoch };
        Values?.Forget(Subscription.Seat);
        return NewEvent(WatchKind.Clear, epoch);
    }

    public WatchEvent NewEvent(Key key, Entry entry)
    {
        var kind = entry switch
        {
            { IsTombstone: false } => WatchKind.Put,
            { IsExpiry: true } => WatchKind.Expire,
            _ => WatchKind.Delete,
        };
        DateTimeOffset? expires =
            entry.ExpiresAt == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(entry.ExpiresAt);
        return NewEvent(kind, entry.Revision) with { Key = key, Value = entry.Value, ExpiresAt = expires };
    }

    public WatchEvent NewEvent(WatchKind kind, long revision = 0, string? reason = null) =>
        new(kind, NextToken(Token), Revision: revision, Reason: reason);

    private string NextToken(WatchToken token)
    {
        LastEventAt = _context.Clock.Now;
        return (token.Trail == _trail?.Position ? token : token with { Trail = _trail?.Position }).Encode();
    }
}
