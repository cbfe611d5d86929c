using OrleansKv.Backups;
using OrleansKv.Consensus;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// Takes backups in small pages, each page at whichever node, and checks that each backup is one instant (rules R79 to
/// R85). Its instant is no earlier than its beginning, and than the request of any value that it has. It must then have
/// everything that clients were answered before that instant, or something later.
/// </summary>
internal sealed class ShellBackups(ShellWorld world)
{
    private const long Patience = 5000;

    /// <summary>Backups that were completed and checked.</summary>
    public int Complete { get; private set; }

    /// <summary>Completed backups whose snapshots disagreed.</summary>
    public int Disputed { get; private set; }

    public void Start() => world.Repeat(world.Plan.BackupEvery, () => Ask(new(world.Stamp()), null));

    /// <summary>
    /// Demands a backup of the healed cluster. No write is stranded any more, so the model can judge each key that the
    /// backup lacks as a read that found nothing.
    /// </summary>
    public void TakeLast()
    {
        if (world.Plan.BackupEvery == 0) return;
        var reads = world.ClientKeys.Concat(world.Stranding.Keys).ToDictionary(key => key, world.History.BeginGet);
        var readOfAll = world.Transactions.Begin();
        var saved = TakeOne().Entries;
        foreach (var (key, read) in reads)
            world.History.End(
                read, saved.ContainsKey(key) ? new ReadResult.Unavailable("It is saved.") : new ReadResult.Absent());
        foreach (var key in world.ClientKeys)
            readOfAll.Reads[key.Text] = TransactionHistory.TextOf(saved.GetValueOrDefault(key)?.Value);
        world.Transactions.End(readOfAll);
    }

    /// <summary>Takes several attempts, since abandoned backups hold their snapshots for a while.</summary>
    private Backup TakeOne()
    {
        for (var attempt = 0; attempt < 100; attempt++)
        {
            var backup = new Backup(world.Stamp());
            Ask(backup, null);
            if (world.Loop.Run(1000, () => backup.IsComplete)) return backup;
        }
        throw new Violation(null, "a healed cluster completes no backup");
    }

    private void Ask(Backup backup, SnapshotCursor? cursor)
    {
        var limit = world.Dice.Pick(1, 2, 100);
        var call = new ShellCall<SnapshotPage>(
            world, new(backup.Began, OperationKind.Get, null, null), page => Take(backup, cursor, page), () => { });
        call.Send(
            world.Dice.Pick([.. world.Nodes]), Patience, null,
            host => host.Store.ReadSnapshotAsync("", cursor, limit, CancellationToken.None).AsTask());
    }

    private void Take(Backup backup, SnapshotCursor? cursor, SnapshotPage page)
    {
        world.Note(null, $"backup {backup.Began} gets {page}");
        if (page is SnapshotPage.Unavailable && cursor is not null) Ask(backup, cursor);
        if (page is not SnapshotPage.Read(var records, var end)) return;
        var entries = records.Decode();
        if (cursor is null)
        {
            backup.FirstPageAt = world.Stamp();
            backup.Removals = world.Keys.ToDictionary(key => key, RemovalOf);
        }
        foreach (var entry in entries)
            if (entry.Key.IsSystem || !backup.Entries.TryAdd(entry.Key, entry))
                world.Fail(new(entry.Key, "a backup has a key twice, or a key of the store itself"));
        backup.Floor = Math.Max(backup.Floor, end.HighestRevision);
        backup.IsDisputed |= end.Disputed > 0;
        if (end.Cursor is { } next) Ask(backup, SnapshotCursor.Parse(next));
        else End(backup);
    }

    /// <summary>The latest that may have removed the key by now: no later deletion explains its absence.</summary>
    private (long Revision, long Epoch) RemovalOf(Key key) => (
        world.Witness.Accepted(key).Where(entry => entry.IsTombstone).Max(entry => (long?)entry.Revision) ?? 0,
        world.Nodes.Max(node => node.Disk.Content.State.Epoch));

    private void End(Backup backup)
    {
        (Complete, Disputed) = (Complete + 1, Disputed + (backup.IsDisputed ? 1 : 0));
        backup.IsComplete = true;
        if (world.Plan.TransactionClients > 0) CheckTransactions(backup);
        else CheckKeys(backup);
        foreach (var saved in backup.Entries.Values.Where(saved => !HasItsExpiry(saved)))
            world.Fail(new(saved.Key, $"backup {backup.Began} has revision {saved.Revision} with a wrong expiry"));
    }

    /// <summary>Whether a client has asked for the expiry with which the value was saved.</summary>
    private bool HasItsExpiry(BackupItem.Entry saved)
    {
        var shown = world.TimeOf(saved.ExpiresAt);
        if (world.Plan.TransactionClients == 0 || world.Stranding.Keys.Contains(saved.Key))
            return world.History.MayExpireAt(saved.Key, saved.Value, shown);
        var (key, value) = (saved.Key.Text, TransactionHistory.TextOf(saved.Value));

        // A value without a writer is from an attempt that failed afterward (see TransactionHistory.Removals).
        return world.Transactions.All.Where(request => request.Writes.GetValueOrDefault(key) == value).All(writer =>
            Expiry.MayShow(writer.TimesToLive.GetValueOrDefault(key)?.Between(writer.Invoked, world.Stamp()), shown));
    }

    /// <summary>
    /// A request counts if the backup has one of its values, or if it was answered before the instant. No value that
    /// such a request has replaced may be in the backup, and a key that it wrote may be missing only after a removal.
    /// </summary>
    private void CheckTransactions(Backup backup)
    {
        var saved = backup.Entries.ToDictionary(e => e.Key.Text, e => TransactionHistory.TextOf(e.Value.Value));
        var inside = world.Transactions.All.Where(request => request.Writes.Any(Has)).ToList();
        var instant = inside.Select(request => request.Invoked).Append(backup.Began).Max();
        foreach (var request in inside.Concat(world.Transactions.All.Where(request => request.Returned < instant)))
            if (request.Reads.Any(read => request.Writes.ContainsKey(read.Key) && Has(read))
                || request.Writes.Keys.Any(key => !saved.ContainsKey(key) && !MayBeRemoved(key, request)))
                world.Fail(new(null, $"backup {backup.Began} has {string.Join(", ", saved)}: not all of {request}"));

        bool MayBeRemoved(string key, Transcribed writer) => world.Transactions.Removals.Exists(removal =>
            removal.Key.Text == key && removal.From < backup.FirstPageAt && removal.Request.Returned > writer.Invoked);

        bool Has(KeyValuePair<string, string?> pair) =>
            pair.Value is not null && saved.GetValueOrDefault(pair.Key) == pair.Value;
    }

    private void CheckKeys(Backup backup)
    {
        var instant = backup.Entries.Values.Select(RequestOf).Append(backup.Began).Max();
        var answered = world.History.Attempts.Where(attempt => attempt.Returned < instant).ToList();
        foreach (var key in world.ClientKeys)
            if (ProblemOf(backup, key, answered) is { } problem)
                world.Fail(new(key, $"backup {backup.Began}, whose instant is not before {instant}, {problem}"));
    }

    /// <summary>When the value was first sent. Every put has its own.</summary>
    private long RequestOf(BackupItem.Entry entry) => world.History.Attempts
        .FirstOrDefault(attempt => attempt.Key == entry.Key && entry.Value.Equals(attempt.Change?.Value))?.Invoked ?? 0;

    private string? ProblemOf(Backup backup, Key key, List<Attempt> answered)
    {
        var own = answered.Where(attempt => attempt.Key == key).ToList();
        var shown = own.Where(attempt => attempt.Ending is Ending.Committed or Ending.Found).ToList();
        var latest = shown.Max(attempt => (long?)attempt.Revision) ?? 0;
        if (shown.Find(attempt => attempt.Returned < backup.Began && attempt.Revision > backup.Floor) is { } above)
            return $"has the floor {backup.Floor}, below the revision {above.Revision}";
        if (!backup.Entries.TryGetValue(key, out var saved))
        {
            var (deleted, cleared) = backup.Removals[key];
            var isLive = deleted < latest && Values(key, latest) is [var first, ..] && first.Epoch >= cleared;
            return isLive || !MayBeAbsent(backup, key, own) ? $"lacks revision {latest}" : null;
        }
        if (Values(key, saved.Revision).FindLast(value => saved.Value.Equals(value.Value)) is not { } entry)
            return $"has a value at revision {saved.Revision} that no replica accepted";
        if (!Values(key, saved.Revision).Exists(value => value.ExpiresAt == saved.ExpiresAt))
            return $"has revision {saved.Revision} with another expiry";
        if (saved.Revision < latest) return $"has revision {saved.Revision} instead of {latest}";
        if (answered.Exists(a => a is { Key: null, Ending: Ending.Committed } && a.Revision > entry.Epoch))
            return $"has revision {saved.Revision}, which was cleared";
        var known = shown.Where(attempt => attempt.Revision == saved.Revision).Min(attempt => (long?)attempt.Returned);
        return own.Exists(read => read.Ending == Ending.Absent && read.Invoked > known)
            ? $"has revision {saved.Revision}, which a reader had seen deleted"
            : null;
    }

    /// <summary>Whether a client has asked for anything that could remove the last acknowledged put.</summary>
    private bool MayBeAbsent(Backup backup, Key key, List<Attempt> answered)
    {
        if (answered.FindLast(a => a is { Kind: OperationKind.Put, Ending: Ending.Committed }) is not { } put)
            return true;
        var firstSent = world.History.Attempts.First(a => a.Change?.Id == put.Change!.Id).Invoked;
        return world.History.Attempts.Any(a =>
            (a.Key ?? key) == key && a.Returned > firstSent && RemovesFrom(a) < backup.FirstPageAt);

        static long? RemovesFrom(Attempt a) => a.Kind is OperationKind.Delete or OperationKind.Clear
            ? a.Invoked
            : a.TimeToLive?.Between(a.Invoked, a.Returned).DueAt;
    }

    private List<Entry> Values(Key key, long revision) =>
    [
        .. world.Witness.Accepted(key).Where(entry => entry.Revision == revision && !entry.IsTombstone)
            .OrderBy(entry => entry.Epoch),
    ];

    private sealed class Backup(long began)
    {
        public long Began => began;

        public Dictionary<Key, BackupItem.Entry> Entries { get; } = [];

        /// <summary>As of the first page.</summary>
        public Dictionary<Key, (long Revision, long Epoch)> Removals { get; set; } = [];

        public long FirstPageAt { get; set; }

        public bool IsComplete { get; set; }

        public long Floor { get; set; }

        public bool IsDisputed { get; set; }
    }
}
