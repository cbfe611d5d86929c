using OrleansKv.Storage;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// Crashes, pauses and cuts off nodes, turns their clocks, and takes one disk away or replaces it by an older version.
/// </summary>
internal sealed class ShellNemesis(ShellWorld world)
{
    /// <summary>No more than one: the others' majority needs all that is left of three.</summary>
    private bool _hasLost = !world.Plan.LosesDisk && !world.Plan.GoesBackward;
    private int _replacements = world.Plan.Replacements;

    public void Start()
    {
        Repeat(world.Plan.CrashEvery, Crash);
        Repeat(world.Plan.PauseEvery, Pause);
        Repeat(world.Plan.PartitionEvery, node => world.Partition(node.Id, 500));
        if (world.Plan.ClockError > 0) Repeat(300, TurnClock);
        if (world.Plan.StepEvery > 0) world.Repeat(world.Plan.StepEvery, StepClocks);
        if (world.Plan.FullEvery > 0) world.Repeat(world.Plan.FullEvery, Fill);
    }

    /// <summary>Mostly full: with room, catch-up would soon hide what a watch has missed.</summary>
    private void Fill() => world.Nodes[^1].Disk.Content.Room = world.Dice.Chance(0.9) ? DiskRoom.Full : DiskRoom.Ample;

    private void Repeat(long every, Action<ShellNode> trouble) =>
        world.Repeat(every, () => trouble(world.Dice.Pick([.. world.Nodes])));

    private void Crash(ShellNode node)
    {
        if (node.Process is null) return;
        if (!_hasLost && world.Dice.Chance(0.3))
        {
            if (!world.Plan.GoesBackward) node.LoseDisk();
            else if (!TryGoBackward(node)) return;
            _hasLost = true;
        }
        else if (_replacements > 0 && world.Operator.Expects(node) && world.Dice.Chance(0.3))
        {
            _replacements--;
            node.LoseDisk();
            world.Operator.Replace(node);
        }
        else
        {
            node.Crash();
        }
        StartAgain(node);
    }

    /// <summary>
    /// Only to a version that all others know to be old: nothing tells an older one from the newest before that.
    /// </summary>
    private bool TryGoBackward(ShellNode node)
    {
        var old = node.Disk.Versions.Where(version => world.IsKnownToBeOld(node, version)).ToArray();
        if (old.Length == 0) return false;
        var version = world.Dice.Chance(0.5) ? old[^1] : world.Dice.Pick(old);
        if (world.Dice.Chance(0.3)) world.StartCopy(node, version);
        else node.GoBackward(version);
        return true;
    }

    private void StartAgain(ShellNode node) =>
        world.Loop.After(world.Dice.Around(world.Plan.RestartAfter), () =>
        {
            if (node.Process is null && !world.IsCalm) node.Start();
        });

    private void Pause(ShellNode node)
    {
        var time = world.Dice.Around(world.Plan.PauseFor);
        world.Note(null, $"{node.Id} pauses for {time}");
        node.Process?.Pause(time);
    }

    /// <summary>Sets the clocks within a moment of each other. Machines that are down may reboot meanwhile.</summary>
    private void StepClocks()
    {
        const long Year = 365L * 24 * 3_600_000;
        var error = world.Dice.Pick(0, 3000, 15_000, 60_000, 400_000, 3_600_000, Year) * world.Dice.Pick(1, -1);
        var spared = world.Dice.Chance(0.3) ? world.Dice.Pick([.. world.Nodes]) : null;
        foreach (var node in world.Nodes.Where(node => node != spared))
        {
            world.After(world.Dice.Between(0, 100), () => node.SetClock(error));
            if (node.Process is null && world.Dice.Chance(0.5)) node.BootedAt = world.Now;
        }
    }

    private void TurnClock(ShellNode node) =>
        node.SetClock(world.Dice.Between(-Most(node), Most(node)));

    /// <summary>The wrong clocks are always the same ones, and as a rule fewer than half.</summary>
    private long Most(ShellNode node) =>
        world.Plan.AllClocksAreWrong || (node.Id.Number + world.Plan.Seed) % world.Plan.Voters > world.Quorum - 1
            ? world.Plan.ClockError
            : ShellPlan.ClockSkew;
}
