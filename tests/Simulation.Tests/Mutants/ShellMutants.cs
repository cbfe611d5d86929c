using OrleansKv.Replication.Cluster;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of what surrounds the protocol: disks, processes, upkeep, clear, expiry.</summary>
internal static class ShellMutants
{
    public static IEnumerable<Mutant> All =>
    [
        new("a replica answers before its sync", 200, new Edit(
            typeof(Replica), "Commit", "Disk.Write(batch);",
            """
            Disk.Write(batch);
            foreach (var (work, reply) in replies) Answer(work, reply);
            replies.Clear();
            """)),
        new("half a batch counts after a crash", 1000, new Edit(
            typeof(Disk), "Recover", "if (isWhole) Take(tail.Batch);",
            """
            foreach (var (key, row) in tail.Batch.Rows.Take(tail.Parts))
            {
                world.Chosen.Stored(node, key, (State, Read(key)), (State, row));
                Put(key, row);
            }
            if (isWhole) Take(tail.Batch);
            """)),
        new("a lost disk still votes", 1000,
            new Edit(typeof(Formation), "Join", "if (other.HasMember(self, diskId))", "if (other.Find(self) != null)"),
            new Edit(typeof(Formation), "OnStored", "mine.HasMember(self, diskId)", "mine is not null")),
        new("one node's view forms a cluster", 1000, new Edit(
            typeof(Formation), "Form", "&& _empty.Values.All(hello => hello.Forming == all.ClusterId)", "")),
        new("a newer epoch is answered but not stored", 1000, new Edit(
            typeof(Replica), "Apply", "batch.State = step.State;",
            """
            var kept = work.Key is null ? step.State.Epoch : batch.State.Epoch;
            batch.State = step.State with { Epoch = kept };
            """)),
        new("a retry with If-None-Match: * is considered safe outside its window", 1000, new Edit(
            typeof(ChosenLog), "IsRepeatable", "condition is not ConditionKind.Revision",
            "condition is not (ConditionKind.Revision or ConditionKind.Absent)")),
        new("two proposers of one process draw one counter", 200, new Edit(
            typeof(Life), "NewProposer", "new ProposerHost(_world, this, this, key)",
            "new ProposerHost(_world, this, new Life(_world, Node), key)")),
        new("a tombstone is erased once a majority holds it", 1000, new Edit(
            typeof(Upkeep), "EraseTombstone", "== world.Plan.Voters) EraseAll", "== world.Quorum) EraseAll")),
        new("a change that was sent is also carried out by another node", 1000, new Edit(
            typeof(SimulatedStore), "Forward", "var (isThere, isBack) = (false, false);",
            """
            var (isThere, isBack) = (false, false);
            life.Post(world.Plan.RoundTimeout, () =>
            {
                if (!isBack) life.NewProposer(key).Submit(change, deadline, done);
            });
            """)),
        new("a reader's clock expires a value", 400, new Edit(
            typeof(SimulatedStore), "Show", "else Expire(key, entry, deadline, done);",
            "else done(new ReadResult.Absent());")),
    ];
}
