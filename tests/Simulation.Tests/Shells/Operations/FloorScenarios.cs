using System.Collections.Immutable;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Restores;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Shells;

/// <summary>A revision floor that is raised without a clear (rules R115 and R116).</summary>
internal static class FloorScenarios
{
    private const long Floor = 5000;

    public static IEnumerable<Action<TransactionScript>> All =>
    [
        ARaisedFloorEndsTheShareTermOfAnAbsentNode, ARaisedFloorLiftsTombstonesAndKeepsValues,
        ARaisedFloorWaitsForALock, ARaisedFloorKeepsIds, ARaisedFloorReachesEveryPage, ARaisedFloorFollowsANode,
        ARaisedFloorLiftsItsPrefix, AClearWithAFloorSharesItsEpochWithAnother,
        ARaisedFloorHoldsForANodeThatWasCutOff,
    ];

    private static void Raise(TransactionScript s, string prefix = "")
    {
        string? cursor = null;
        do
        {
            var page = s.Do(s.B, host => host.Store.RaiseFloorAsync(Floor, prefix, cursor, default).AsTask());
            Expect((null, 0), (page.Error, page.Unreached.Count), "a step of raising the floor");
            cursor = page.Cursor;
        }
        while (cursor is not null);
    }

    private static void ExpectAbove(TransactionScript s, Key key) =>
        Expect(true, s.Put(key, 9) > Floor, $"{key} begins above the floor");

    /// <summary>
    /// B clears while A still waits for its first answers, so both clears end in the same epoch. A's floor must hold
    /// for the keys that are written in between (rule R42).
    /// </summary>
    private static void AClearWithAFloorSharesItsEpochWithAnother(TransactionScript s)
    {
        s.World.DelaysReply = request => request is PeerRequest.Protocol ? 150 : 0;
        var withFloor = s.Begin(s.A, host => host.Store.ClearAsync(Floor, default).AsTask());
        s.Pass(20);
        s.World.DelaysReply = null;
        var plain = s.Do(s.B, host => host.Store.ClearAsync(0, default).AsTask());
        var revision = s.Put(s.X, 1);
        Expect(plain, withFloor(), "the epoch after the clear with the floor");
        Expect(true, revision > Floor, "a key of that epoch begins above the floor");
    }

    /// <returns>New keys of A's share.</returns>
    private static Key[] RaiseWithoutA(TransactionScript s, Func<bool> isBack)
    {
        s.Until("A has a share term", () => s.A.Host!.Services.OwnShare.Term is not null);
        var b = s.B.Host!.Services;
        var withoutA = new ReplicaSet(new WithoutNode(b.Replicas, s.A.Id, isBack), b.Terms, b.Role, b.Clock);
        var raise = new FloorRaise(
            b.Role, withoutA, b.Terms, b.Clock, b.StoreTime, b.ProposerFactory, s.B.Host.Operations.Keys, Floor, "");
        var page = s.Do(s.B, _ => raise.RunAsync(null, default));
        Expect((null, 0L), (page.Error, s.A.Disk.Content.State.Floor.Revision), "a raise that A has missed");
        Expect($"{s.A.Id}", string.Join(' ', page.Unreached), "the nodes that the raise did not reach");
        return [.. Enumerable.Range(0, 99).Select(i => Key.From($"new{i}")).Where(key => s.World.OwnerOf(key) == s.A)];
    }

    private static void ARaisedFloorEndsTheShareTermOfAnAbsentNode(TransactionScript s)
    {
        var keys = RaiseWithoutA(s, () => false);
        s.Put(keys[0], 1); // the seal refuses it, but A may adopt it from its own replica
        ExpectAbove(s, keys[1]);
    }

    /// <summary>A is never sent the floor, but the others rule out what it writes below it (rule R191).</summary>
    private static void ARaisedFloorHoldsForANodeThatWasCutOff(TransactionScript s)
    {
        s.Until("A has a share term", () => s.A.Host!.Services.OwnShare.Term is not null);
        var key = Enumerable.Range(0, 99).Select(i => Key.From($"new{i}")).First(key => s.World.OwnerOf(key) == s.A);
        s.World.Cut(s.A.Id, s.B.Id);
        s.World.Cut(s.A.Id, s.C.Id);
        s.Pass(2 * Suspicion);
        var page = s.Do(s.B, host => host.Store.RaiseFloorAsync(Floor, "", null, default).AsTask());
        Expect((null, $"{s.A.Id}"), (page.Error, string.Join(' ', page.Unreached)), "a raise that A has missed");
        s.World.Loses = request => request is PeerRequest.Protocol { Request: Consensus.Request.RaiseFloor };
        s.World.Heal();
        s.Until("A is back", () => s.A.Host!.IsReady);
        var put = Change.Set(s.World.NewId(), Attempt.ValueOf(1));
        var result = s.Do(s.A, host => host.Store.ChangeAsync(key, put, default).AsTask());
        Expect(true, result is Outcome.Committed { Revision: > Floor }, $"A's first put ends as {result}");
    }

    private static void ARaisedFloorLiftsItsPrefix(TransactionScript s)
    {
        Key[] keys = [.. ((string[])["l", "m", "m/1", "n"]).Select(name => Key.From(name))];
        foreach (var key in keys) s.Put(key, 1);
        foreach (var key in keys) s.Put(key, null);
        Raise(s, "m");
        Expect("False True True False", string.Join(' ', keys.Select(key => s.Put(key, 2) > Floor)), "above the floor");
    }

    private static void ARaisedFloorFollowsANode(TransactionScript s)
    {
        s.World.PreventsReconciling = true;
        var isBack = false;
        var keys = RaiseWithoutA(s, () => isBack);
        isBack = true;
        s.Pass(100);
        ExpectAbove(s, keys[0]);
    }

    private static void ARaisedFloorLiftsTombstonesAndKeepsValues(TransactionScript s)
    {
        s.Put(s.X, 1);
        s.Put(s.X, null);
        var kept = s.Put(s.Y, 2);
        Raise(s);
        Expect((null, kept), (s.Get(s.X), (s.Read(s.Y) as ReadResult.Found)?.Revision), "the keys after the raise");
        ExpectAbove(s, s.X);
    }

    private static void ARaisedFloorWaitsForALock(TransactionScript s)
    {
        var (_, _, write) = s.Committed(s.X, 1);
        s.Lock(s.Open(slot: 62), s.Y);
        var deleted = s.World.Keys[2];
        s.Put(deleted, 1);
        s.Committed(deleted, null, slot: 61);
        Raise(s);
        ExpectAbove(s, deleted);
        Expect(write.Change.Revision, (s.Read(s.X) as ReadResult.Found)?.Revision, "the committed write");
        ExpectAbove(s, s.Y);
    }

    private static void ARaisedFloorKeepsIds(TransactionScript s)
    {
        var put = Change.Set(s.World.NewId(), Attempt.ValueOf(1));
        Outcome Send() => s.Do(s.A, host => host.Store.ChangeAsync(s.X, put, default).AsTask());
        var first = Send();
        s.Put(s.X, null);
        Raise(s);
        Expect(first, Send(), "a retry after the raise");
    }

    private static void ARaisedFloorReachesEveryPage(TransactionScript s)
    {
        Key[] own = [.. Enumerable.Range(1000, FloorRaise.PageRows + 9).Select(i => Of("shop", $"{i}"))];
        Key[] ordinary = [Key.From("A"), Key.From("z")];
        var other = Of("shop2", "k");
        foreach (var end in own.Concat(ordinary).Append(other).Select(key => s.BeginPut(key, null)).ToArray()) end();
        Raise(s);
        foreach (var key in ordinary) ExpectAbove(s, key);
        Raise(s, Applications.PrefixOf("shop"));
        s.Until("all are lifted", () => own.All(key => s.B.Disk.Content.Read(key)?.Entry?.Revision == Floor));
        Expect(true, s.Chosen(other).Revision < Floor, "another application is left alone");

        static Key Of(string application, string key) => Applications.Stored(application, Key.From(key));
    }

    private sealed class WithoutNode(ReplicaSet all, NodeId absent, Func<bool> isBack) : IReplicaLinks
    {
        public ImmutableArray<IReplicaLink> WithOwn => all.Links.RemoveAll(link => link.Node == absent && !isBack());
    }
}
