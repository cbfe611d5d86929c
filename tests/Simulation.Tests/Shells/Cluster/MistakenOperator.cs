using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// An operator who mixes up the folders of two voters, after the <see cref="ShrinkingOperator"/> has replaced one of
/// their disks. It starts a node once on the disk of a test cluster, and then puts an old copy back and tries to
/// replace the other disk. With the real folders back in place, nothing may be lost (rules R186 and R187).
/// </summary>
internal sealed class MistakenOperator(ShellWorld world)
{
    private const int ActEvery = 150;

    /// <summary>Whether the operator has made all its mistakes, and put the real folders back.</summary>
    public bool IsDone { get; private set; }

    /// <summary>How often a replacement was refused because of an objection.</summary>
    public int Refusals { get; private set; }

    private bool AllHaveTheirVotes => world.Nodes.Take(2).All(node => node.HasStoredItsVote);

    public void Start()
    {
        if (world.Plan.MixesUpFolders) Continue(Act().GetEnumerator());
    }

    private void Continue(IEnumerator<long> pauses)
    {
        if (pauses.MoveNext()) world.Loop.After(pauses.Current, () => Continue(pauses));
        else IsDone = true;
    }

    /// <returns>The milliseconds to wait between the steps.</returns>
    private IEnumerable<long> Act()
    {
        while (!AllHaveTheirVotes) yield return ActEvery;
        MemoryStore[] copies = [.. world.Nodes.Take(2).Select(node => node.Disk.Content.Copy())];
        while (!world.Shrinker.IsDone) yield return ActEvery;
        foreach (var pause in VisitWithTestDisk()) yield return pause;

        // Only the survivor's copy is an older state of a disk that still votes.
        if (copies.FirstOrDefault(copy => world.Node(copy.Identity.Node).Disk.Id == copy.Identity.DiskId) is not { } old
            || old.Configuration!.Equals(world.Witness.Cluster))
            yield break;
        foreach (var pause in ReplaceBesideOldCopy(old)) yield return pause;
    }

    private IEnumerable<long> VisitWithTestDisk()
    {
        var visitor = world.Nodes[world.Dice.Pick(0, 1)];
        var disk = DivergedCopies.ReplacedInTestCluster(world, visitor, replacesAll: world.Dice.Chance(0.5));
        StartOn(visitor, () => visitor.Disk.SetAsideFor(disk));
        if (world.Dice.Chance(0.5)) StartOn(world.Nodes.Take(2).Single(node => node != visitor), () => { });
        yield return world.Dice.Between(0, 8 * world.Plan.Timing.Suspicion);
        StartOn(visitor, visitor.Disk.PutBack);
        while (!world.Nodes.Take(2).All(node => node is { Host.IsReady: true, Disk.Content.Objection: null }))
            yield return ActEvery;
    }

    private IEnumerable<long> ReplaceBesideOldCopy(MemoryStore old)
    {
        var outdated = world.Node(old.Identity.Node);
        var other = world.Nodes.Take(2).Single(node => node != outdated);
        StartOn(outdated, () => outdated.Disk.SetAsideFor(old));

        // If the other folder were emptied before the copy has met it, nothing could tell that the copy is old.
        while (outdated.Disk.Content is { Objection: null, Loss: null }) yield return ActEvery;
        StartOn(other, other.Disk.Lose);
        if (world.Dice.Chance(0.5)) StartOn(outdated, () => { });
        for (var attempt = 0; attempt < 10; attempt++)
        {
            yield return 2 * ActEvery;
            if (world.Dice.Pick(outdated, other) is { Process: { IsPaused: false } process, Host: { } host })
                process.Run(() => _ = CountAsync(host.ChangeVotersAsync(new(Replace: NodeSet.Of(other.Id)))));
        }
        if (outdated.Process is not null) outdated.Crash();
        StartOn(other, other.Disk.PutBack);
        StartOn(outdated, outdated.Disk.PutBack);
    }

    private async Task CountAsync(Task<VoterChangeResult> replacement)
    {
        if ((await replacement).Refusal?.Contains("may be outdated", StringComparison.Ordinal) == true) Refusals++;
    }

    private void StartOn(ShellNode node, Action swapFolder)
    {
        world.Note(null, $"the operator restarts {node.Id}");
        if (node.Process is not null) node.Crash();
        swapFolder();
        DivergedCopies.GreetBeforeOpening(world, node.Disk.Content);
        node.Start();
    }
}
