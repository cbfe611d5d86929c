using OrleansKv.Consensus;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// Has the nodes compare their replicas while clients write and there is trouble. Once, it alters what one disk holds
/// for a key that no client uses, below every checksum. Only that may be reported, and all must hold the right value
/// again.
/// </summary>
internal sealed class ShellVerifier(ShellWorld world)
{
    private const long Fast = 1L << 30;
    private const int Versions = 2;

    /// <summary>By then no attempt to write the key is on its way any more.</summary>
    private const long Quiet = 5_000;

    private static readonly Key Target = Key.From("target");

    private readonly ShellRequests _ask = new(world);
    private readonly Dictionary<ShellNode, Register?> _older = [];
    private int _written;
    private long _lastWrite;
    private bool _isWriting;
    private bool _hasCompared;

    /// <summary>
    /// What all held before an entry was altered; null until then. It may be from a write without an answer.
    /// </summary>
    private Value? _right;

    /// <summary>What was altered is right again, and the replicas were compared at least once.</summary>
    public bool IsDone => _right is not null && _hasCompared && world.Nodes.All(HoldsIt);

    public void Start() => world.Loop.After(world.Dice.Around(200), Next);

    private void Next()
    {
        foreach (var node in world.Nodes) Judge(node);
        if (_written < Versions) Write();
        else if (_right is null && HasConverged()) Damage(world.Dice.Pick([.. world.Nodes]));
        var asked = world.Dice.Pick([.. world.Nodes]);
        if (asked is { Process: { IsPaused: false } process, Host: { } host }) process.Run(() => host.Verify(Fast));
        if (!IsDone) Start();
        else world.PreventsReconciling = false;
    }

    private void Judge(ShellNode node)
    {
        if (node.Host?.Status.Verification is not { } result) return;
        if (result.Different > 0 && !(_right is not null && result.Found is [{ Key: "target" }]))
            world.Fail(new(null, $"{node.Id} reports differences where none are: {string.Join(", ", result.Found)}"));
        _hasCompared |= result is { Ended: not null, Problem: null };
    }

    private void Write()
    {
        if (_isWriting) return;
        _isWriting = true;
        foreach (var node in world.Nodes) _older[node] = node.Disk.Content.Read(Target);
        _ask.Change(world.Dice.Pick([.. world.Nodes]), Target, world.NewPut(), result =>
        {
            (_isWriting, _lastWrite) = (false, world.Loop.Now);
            if (result is Outcome.Committed) _written++;
        });
    }

    /// <summary>All hold it and have examined that the others do, so that nothing is delivered again.</summary>
    private bool HasConverged() => world.Loop.Now > _lastWrite + Quiet
        && world.Nodes.Select(node => node.Disk.Shows(Target)).Distinct().Count() == 1
        && world.Nodes.Select(node => node.Disk.Content.State.Reconciled).Distinct().Count() == 1
        && world.Nodes.All(node => world.Nodes.All(peer => peer == node || HasExamined(node, peer)));

    private bool HoldsIt(ShellNode node) =>
        node.Disk.Shows(Target).Item2?.Value is { } held && held.Bytes.Span.SequenceEqual(_right!.Bytes.Span);

    private static bool HasExamined(ShellNode node, ShellNode peer) =>
        node.Disk.Content.Progress(peer.Id, peer.Disk.Id) >= peer.Disk.Content.ReadCopy(Target).Change;

    private void Damage(ShellNode node)
    {
        // If this replica were reconciled further than one peer while the other is cut off, it would rule out the right
        // entry (rules R191 and R193). The protocol does not promise to survive all three faults together.
        world.PreventsReconciling = true;
        var row = node.Disk.Content.Read(Target)!;
        _right = row.Entry!.Value;
        var wrong = row.Entry! with { Value = Attempt.ValueOf(666) };
        var next = row.Accepted.Next();
        var damaged = world.Dice.Between(1, 4) switch
        {
            1 => null,
            2 => _older[node],
            3 => new Register(next, next, wrong),
            _ => row with { Entry = wrong },
        };
        world.Note(Target, $"the disk of {node.Id} alters {row} to {damaged}");
        node.Disk.Content.Damage(Target, damaged);
    }
}
