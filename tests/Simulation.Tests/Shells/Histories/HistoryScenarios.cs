using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Engine;
using OrleansKv.Storage;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Shells;

/// <summary>Histories that meet stale nodes, locks, time, full disks and backups (R64, R130 to R139, R145).</summary>
internal static class HistoryScenarios
{
    /// <summary>With transactions, the witness does not take the ids of nodes for expiries.</summary>
    public static readonly ShellPlan Calm = TransactionScript.Plan with { TransactionClients = 1 };

    public static readonly Dictionary<string, Action<TransactionScript>> All = new Action<TransactionScript>[]
    {
        EveryNodeKnowsAnAcknowledgedPolicy, ANodeThatWasCutOffKnowsIt, ARestartedNodeKnowsIt, NewVotersKnowIt,
        AStaleChangeTrimsNothing, AReadSeesThroughALock, AReadShowsNothingThatOnlyOneReplicaHas,
        OverdueRevisionsAreHiddenAndTrimmed, AnEndedPolicyTakesItsHistories, APurgeWaitsForALock,
        ADeletedKeyIsErasedAfterItsHistory, AFullDiskTakesADeleteAndAPurge, TakesKeepTheHistory,
        AClearDeletesHistories,
        AGroupKeepsEachMember, ABackupRestoresHistories, ARestoreLeavesALivingHistory, ALiftAddsNoRevision,
        APurgeTakesHiddenRevisions, AWatchResumesBetweenRevisions, AWiderPolicyShowsNothingAgain,
        AWatchDeliversARestoredRevision, AWatchReportsWhatARestoreReplaced, OnlyListingsOfHistoriesReadDeletedKeys,
    }.Concat(RestoreScenarios.All).ToDictionary(scenario => scenario.Method.Name);

    public static readonly Caller Admin = new(Grant.Everything("a test"), FrontEndRules.Default);

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int seed, string name) => Play(
        Calm with
        {
            Seed = seed,
            Timing = name is nameof(ADeletedKeyIsErasedAfterItsHistory)
                ? Calm.Timing with { Grace = 500 }
                : Calm.Timing,
        },
        All[name]);

    public static void Keep(this TransactionScript s, string prefix, int count, long? age = null)
    {
        var policy = new HistoryPolicy(prefix, count, age is { } ms ? TimeSpan.FromMilliseconds(ms) : null);
        var result = s.Call(engine => engine.SetPolicyAsync(Admin, policy, default));
        Expect(true, result is Outcome.Committed, $"a policy ends as {result}");
    }

    public static KeyHistory HistoryOf(this TransactionScript s, Key key, ShellNode? node = null) =>
        s.Do(node ?? s.A, host => host.Store.Histories.ReadAsync(key, default))
            ?? throw new Violation(key, "a history is not served");

    public static T Call<T>(this TransactionScript s, Func<StoreEngine, ValueTask<Result<T>>> call) => s.Do(
        s.A, async host => await call(new(host.Store, host.Watches, host.Ids, new(), host.StoreTime))) switch
    {
        { Refusal: { } refusal } => throw new Violation(null, refusal.Message),
        var result => result.Value,
    };

    /// <param name="expected">The values, newest first, with a dash for a deletion; then why there are no more.</param>
    public static void Shows(this TransactionScript s, Key key, string expected, ShellNode? node = null)
    {
        var history = s.HistoryOf(key, node);
        var values = history.Revisions.Select(one => TransactionHistory.TextOf(one.Value) ?? "-");
        Expect(expected, string.Join(' ', values.Append($"{history.Cut}")), $"the history of {key}");
    }

    public static void PutAll(this TransactionScript s, Key key, params int?[] values) =>
        Array.ForEach(values, value => s.Put(key, value));

    /// <summary>The node proposes it itself, with its own copy of the policies.</summary>
    private static void PutAt(this TransactionScript s, ShellNode node, int value)
    {
        var put = Change.Set(s.World.NewId(), Attempt.ValueOf(value));
        var result = s.Do(node, host => host.Operations.Keys.ChangeAsync(s.X, put, host.Clock.Deadline));
        Expect(true, result is Outcome.Committed, $"a put ends as {result}");
    }

    private static void UntilDisksKeep(this TransactionScript s, Key key, int revisions) => s.Until(
        $"the disks keep {revisions} revisions of {key}",
        () => s.World.Nodes.All(node => (node.Disk.Content.Read(key)?.Entry?.History?.Past.Count ?? 0) == revisions));

    private static void EveryNodeKnowsAnAcknowledgedPolicy(TransactionScript s)
    {
        s.PutAt(s.C, 1);
        s.Keep("", 5);
        s.PutAt(s.C, 2);
        s.Shows(s.X, "2 1 None");
    }

    /// <summary>Its own replica never gets the policies, and its pongs are its only sign of them.</summary>
    private static void ANodeThatWasCutOffKnowsIt(TransactionScript s)
    {
        s.World.HidesChanges = true;
        s.PutAt(s.C, 1);
        s.World.Cut(s.C.Id, s.A.Id);
        s.World.Cut(s.C.Id, s.B.Id);
        s.Pass(2 * Suspicion);
        s.Keep("", 5);
        s.World.Heal();
        s.Until("C has a pong", () => s.C.Host!.Replicas.Links.Any(link => link.Policies?.Stored > 0));
        s.PutAt(s.C, 2);
        s.Shows(s.X, "2 1 None");
    }

    private static void ARestartedNodeKnowsIt(TransactionScript s)
    {
        s.PutAt(s.C, 1);
        s.Keep("", 5);
        s.C.Crash();
        s.Start(s.C);
        s.PutAt(s.C, 2);
        s.Shows(s.X, "2 1 None");
    }

    private static void NewVotersKnowIt(TransactionScript s)
    {
        s.Keep("", 5);
        s.PutAll(s.X, 1, null);
        s.World.AddNodes(2);
        var target = Stage.Set("CDE");
        var begun = s.Do(s.A, host =>
            host.ChangeVotersAsync(Replication.Peers.VoterChange.To(target), TimeSpan.FromSeconds(5)));
        Expect(null, begun.Refusal, "a change of the voters");
        s.Until("it ends", () => s.World.Voters == target && s.World.Nodes.Skip(2).All(node => node.HasStoredItsVote));
        s.C.Crash();
        var (d, e) = (s.World.Nodes[3], s.World.Nodes[4]);
        s.Until("the new nodes are ready", () => d.Host!.IsReady && e.Host!.IsReady);
        s.PutAt(d, 2);
        s.Shows(s.X, "2 - 1 None", e);
    }

    /// <summary>The change got its policy before the newer one was set, and was delayed.</summary>
    private static void AStaleChangeTrimsNothing(TransactionScript s)
    {
        s.Keep("", 1);
        var put = new ChangeAttempt(Change.Set(s.World.NewId(), Attempt.ValueOf(4)));
        var stale = s.Do(
            s.B, host => host.Services.PolicyReader.WithPolicyAsync(s.X, put, host.Clock.Deadline).AsTask());
        s.Keep("", 5);
        s.PutAll(s.X, 1, 2, 3);
        s.Do(s.B, host => host.Proposers.ProposeAsync(s.X, stale, host.Clock.Deadline));
        s.Shows(s.X, "4 3 2 1 None");
    }

    private static void AReadSeesThroughALock(TransactionScript s)
    {
        s.Keep("", 5);
        s.Put(s.X, 1);
        s.Committed(s.X, 2);
        s.Shows(s.X, "2 1 None");
    }

    private static void AReadShowsNothingThatOnlyOneReplicaHas(TransactionScript s)
    {
        s.Keep("", 5);
        s.World.HidesChanges = true;
        s.PutAll(s.X, 1, 2);
        s.Pass(20);
        var put = new Proposal(Change.Set(s.World.NewId(), Attempt.ValueOf(3)), 0);
        var unchosen = Batch.Apply(s.Chosen(s.X), [put]).Entry;
        s.Deliver(new Request.Accept(s.X, 1, new(999, s.C.Id, 1, 1), unchosen), s.C);
        s.Shows(s.X, "2 1 None", s.C);
    }

    private static void OverdueRevisionsAreHiddenAndTrimmed(TransactionScript s)
    {
        s.Keep("", 5, age: 8000);
        s.Put(s.X, 1);
        s.Pass(9000);
        s.Put(s.X, 2);
        s.Pass(4000);
        s.Put(s.X, 3);
        s.Shows(s.X, "3 2 1 None"); // a revision ages from when it was replaced
        s.Pass(4100);
        s.Shows(s.X, "3 2 Age");
        Expect(2, s.Chosen(s.X).History!.Past.Count, "the revisions before the trim");
        s.UntilDisksKeep(s.X, 1);
        foreach (var node in s.World.Nodes) node.Crash();
        s.Start([.. s.World.Nodes]);
        s.UntilDisksKeep(s.X, 0);
        Expect("3", s.Get(s.X), "the value");
    }

    private static void AnEndedPolicyTakesItsHistories(TransactionScript s)
    {
        s.Keep("", 5);
        s.Keep(s.Y.Text, 5);
        s.PutAll(s.X, 1, 2, 3);
        s.PutAll(s.Y, 1, 2, 3);
        s.Pass(1500);
        s.Keep(s.Y.Text, 1);
        s.Call(engine => engine.EndPolicyAsync(Admin, "", default));
        s.Shows(s.X, "3 NoPolicy");
        s.Shows(s.Y, "3 2 Count");
        s.UntilDisksKeep(s.X, 0);
        s.UntilDisksKeep(s.Y, 1);
    }

    /// <summary>
    /// A committed transaction has replaced the secret, and its release will add that to the history.
    /// </summary>
    private static void APurgeWaitsForALock(TransactionScript s)
    {
        s.Keep("", 5);
        s.Put(s.X, 1);
        s.Committed(s.X, 2);
        Expect(1, s.Call(engine => engine.PurgeHistoryAsync(Admin, s.X, default)).Keys, "a purge");
        s.Shows(s.X, "2 Purge");
    }

    /// <summary>They are overdue and not trimmed yet, so a longer age would show them again.</summary>
    private static void APurgeTakesHiddenRevisions(TransactionScript s)
    {
        s.Keep("", 5, age: 8000);
        s.PutAll(s.X, 1, 2);
        s.PutAll(s.Y, 1, null);
        s.Pass(8100);
        s.Shows(s.Y, "- Age");
        Expect(2, s.Call(engine => engine.PurgeHistoriesAsync(Admin, "", null, default)).Keys, "a purge");
    }

    private static void ADeletedKeyIsErasedAfterItsHistory(TransactionScript s)
    {
        s.Keep("", 5, age: 6000);
        s.PutAll(s.X, 1, null);
        s.Pass(5000);
        s.Shows(s.X, "- 1 None");
        var listed = s.Call(engine => engine.ListHistoriesAsync(Admin, new("", null, 9), default));
        Expect((s.X, 0L), (listed.Keys.SingleOrDefault()?.Key, s.Count(s.X)), "the listed history, and the keys");
        s.Until("the key is erased", () => s.World.Nodes.All(node => node.Disk.Content.Read(s.X) is null));
    }

    private static void AFullDiskTakesADeleteAndAPurge(TransactionScript s)
    {
        s.Keep("", 5);
        s.PutAll(s.X, 1, 2);
        s.PutAll(s.Y, 1, 2);
        foreach (var node in s.World.Nodes) node.Disk.Content.Room = DiskRoom.Full;
        s.Pass(500);
        s.Put(s.X, null);
        s.Shows(s.X, "- FullDisk");
        Expect(1, s.Call(engine => engine.PurgeHistoriesAsync(Admin, "", null, default)).Keys, "a purge");
        s.UntilDisksKeep(s.Y, 0);
    }

    /// <summary>
    /// With an idempotency key a take is a transaction, and without one a delete that may be forwarded.
    /// </summary>
    private static void TakesKeepTheHistory(TransactionScript s)
    {
        s.Keep("", 2);
        var getdel = OperationTable.GetAndDelete.NewChange();
        foreach (var key in s.World.Keys)
        {
            var range = new ListQuery(key.Text, null, 1);
            var transaction = new TransactionRequest([], [new(key, getdel)], []);
            Check(() => s.Call(engine => engine.ChangeAsync(Admin, key, getdel, default)));
            Check(() => s.Call(engine => engine.TransactAsync(Admin, transaction, _ => 0, default)));
            Check(() => s.Call(engine => engine.TakeAsync(Admin, range, null, _ => 0, default)));
            Check(() => s.Call(engine => engine.TakeAsync(Admin, range, new(key.Text), _ => 0, default)));
            Check(() => s.Call(engine => new KeyEditor(engine).EditAsync(Admin, key, draft => draft.Delete())));

            void Check(Action take)
            {
                s.PutAll(key, 1, 2, 3);
                take();
                s.Shows(key, "- 3 2 Count");
            }
        }
    }

    private static void AClearDeletesHistories(TransactionScript s)
    {
        s.Keep("", 5);
        s.PutAll(s.X, 1, 2);
        s.Clear();
        s.Shows(s.X, "None");
        s.PutAll(s.X, 3, 4);
        s.Shows(s.X, "4 3 None");
    }

    /// <summary>The key has no history yet, so only the record can bring the policy.</summary>
    private static void AGroupKeepsEachMember(TransactionScript s)
    {
        s.Put(s.X, 0);
        s.Keep("", 9);
        var ends = Enumerable.Range(1, 4).Select(i => s.Transact(s.A, _ => Task.FromResult(new[] { i }), 1)).ToList();
        ends.ForEach(end => end());
        s.Shows(s.X, "4 3 2 1 0 None");
        s.Pass(50);
        Expect(3, s.World.Witness.Accepted(s.X).DistinctBy(entry => entry.Revision).Count(), "a put and two groups");
    }

    private static IReadOnlyList<BackupItem.Entry> Backup(this TransactionScript s) =>
        s.Call(engine => engine.ReadSnapshotAsync(Admin, "", null, 9, withHistories: true, default))
            .Records.Decode();

    /// <summary>One entry at a time: a run of several would continue on the thread pool.</summary>
    private static void Restore(this TransactionScript s, IEnumerable<BackupItem.Entry> entries)
    {
        foreach (var entry in entries)
        {
            var create = new Change(s.World.NewId(), entry.IsDeleted ? null : entry.Value, Condition.Absent)
            {
                Options = new() { SavedHistory = entry.History },
            };
            s.Do(s.A, host => host.Store.ChangeAsync(entry.Key, create, default).AsTask());
        }
    }

    private static void ABackupRestoresHistories(TransactionScript s)
    {
        s.Keep("", 2);
        s.PutAll(s.X, 1, 2, 3, 4);
        s.PutAll(s.Y, 1, null);
        var backup = s.Backup();
        s.Do(s.A, host => host.Store.ClearAsync(backup.Max(entry => entry.Revision), default).AsTask());
        s.Restore(backup);
        s.Shows(s.X, "4 3 2 Count");
        s.Put(s.Y, 2);
        s.Shows(s.Y, "2 - 1 None");
    }

    private static void ARestoreLeavesALivingHistory(TransactionScript s)
    {
        s.Keep("", 9);
        s.PutAll(s.X, 1, 2);
        s.PutAll(s.Y, 1, null);
        var backup = s.Backup();
        s.PutAll(s.X, 3, null);
        s.Restore(backup);
        s.Shows(s.X, "2 - 3 2 1 None");
        s.Shows(s.Y, "- 1 None");
    }

    /// <summary>With the changes hidden, the background finds no key to trim.</summary>
    private static void AWiderPolicyShowsNothingAgain(TransactionScript s)
    {
        s.World.HidesChanges = true;
        s.Keep("", 5);
        Check(() => End(""), () => s.Keep("", 5), "3 NoPolicy");
        Check(() => s.Keep("", 1), () => s.Keep("", 5), "3 2 Count");
        Check(() => s.Keep(s.X.Text, 1), () => End(s.X.Text), "3 2 Count");
        Check(() => s.Keep("", 5, age: 1000), () => s.Keep(s.X.Text, 5), "3 Age");

        void End(string prefix) => s.Call(engine => engine.EndPolicyAsync(Admin, prefix, default));

        void Check(Action shorten, Action widen, string expected)
        {
            s.PutAll(s.X, 1, 2, 3);
            s.Pass(1100);
            shorten();
            widen();
            s.Shows(s.X, expected);
        }
    }

    /// <summary>X still has the id of its restore when the watch reads it, and Y has not.</summary>
    private static void AWatchDeliversARestoredRevision(TransactionScript s)
    {
        s.Keep("", 30);
        s.PutAll(s.X, 1, 2);
        s.PutAll(s.Y, 1, 2);
        var backup = s.Backup();
        s.Do(s.A, host => host.Store.ClearAsync(100, default).AsTask());
        var events = s.EventsAfter(() =>
        {
            s.Restore(backup);
            s.Put(s.X, 3);
            for (var i = 0; i < Limits.AppliedChanges; i++) s.Put(s.Y, 3);
        });
        Expect("2 3", events(s.X), "the events of X");
        Expect("2 3 3", events(s.Y)[..5], "the first events of Y");
    }

    private static void AWatchReportsWhatARestoreReplaced(TransactionScript s)
    {
        s.Keep("", 5);
        s.PutAll(s.X, 1, 2);
        var backup = s.Backup();
        var events = s.EventsAfter(() =>
        {
            s.Put(s.X, null);
            s.Call(engine => engine.PurgeHistoryAsync(Admin, s.X, default));
            s.Restore(backup);
        });
        Expect("Gap 2", events(s.X), "the events");
    }

    /// <returns>For a key, what a watch of histories receives that was away during the changes.</returns>
    private static Func<Key, string> EventsAfter(this TransactionScript s, Action changes)
    {
        var (events, query) = (new List<WatchEvent>(), new WatchQuery("", Heartbeat: 200) { History = true });
        s.Pass(100);
        WatchUntil(WatchKind.Ready);
        changes();
        WatchUntil(WatchKind.Idle);
        return key => string.Join(
            ' ', events.Where(one => one.Key == key).Select(e => TransactionHistory.TextOf(e.Value) ?? $"{e.Kind}"));

        void WatchUntil(WatchKind kind)
        {
            var stream = new WatchStream(s.World, events.Add);
            stream.Open(s.B, query with { Token = events.LastOrDefault()?.Token });
            s.Until($"the watch is {kind}", () => events.Exists(one => one.Kind == kind));
            stream.Leave();
        }
    }

    private static void OnlyListingsOfHistoriesReadDeletedKeys(TransactionScript s)
    {
        s.Keep("", 5);
        foreach (var key in s.World.Keys) s.PutAll(key, 1, null);
        s.Until("all are in runs", () => s.World.Nodes.All(node => s.World.Keys.All(node.Host!.Replica.Runs.Contains)));
        var listed = s.Call(engine => engine.ListHistoriesAsync(Admin, new("", null, 9), default));
        Expect(3, listed.Keys.Count, "the listed histories");
        s.Put(s.Y, 2);
        var taken = s.Call(engine => engine.TakeAsync(Admin, new("", null, 1), null, _ => 0, default));
        Expect(s.Y, taken?.Entry?.Key, "the key that was taken");
    }

    private static void ALiftAddsNoRevision(TransactionScript s)
    {
        s.Keep("", 9);
        s.Put(s.X, 1);
        var deleted = s.Put(s.X, null);
        s.Do(s.B, host => host.Store.RaiseFloorAsync(5000, "", null, default).AsTask());
        Expect(5001, s.Put(s.X, 2), "the revision after the raise");
        s.Shows(s.X, "2 - 1 None");
        Expect(deleted, s.HistoryOf(s.X).Revisions[1].Revision, "the revision of the deletion");
    }

    /// <summary>
    /// The client is away during five changes, of which three are kept, and leaves after every event.
    /// </summary>
    private static void AWatchResumesBetweenRevisions(TransactionScript s)
    {
        s.Keep("", 2);
        var last = Next(s.A, null);
        var first = s.Put(s.X, 0);
        s.PutAll(s.X, 1, 2, 3, null);
        var seen = new List<string>();
        while (seen.Count < 4)
        {
            last = Next(s.World.Nodes[seen.Count % 3], last.Token);
            seen.Add($"{last.Kind} {last.Revision - first}");
        }
        Expect("Gap 1, Put 2, Put 3, Delete 4", string.Join(", ", seen), "the events");

        WatchEvent Next(ShellNode node, string? token)
        {
            var events = new List<WatchEvent>();
            var stream = new WatchStream(s.World, events.Add);
            stream.Open(node, new("", token) { History = true });
            s.Until("an event arrives", () => events.Count > 0);
            stream.Leave();
            return events[0];
        }
    }
}
