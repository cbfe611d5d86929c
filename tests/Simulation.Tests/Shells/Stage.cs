using OrleansKv.Consensus;
using OrleansKv.Replication;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// Whole hosts without random trouble, for scenarios that say who acts and who is away. Nodes are named by their
/// letters. What is expected and does not happen is a <see cref="Violation"/>, and so is all that the witness finds.
/// </summary>
internal sealed class Stage
{
    private const long Patience = 20_000;

    public Stage(ShellWorld world)
    {
        World = world;
        world.Calm($"a scenario begins");
        foreach (var node in world.Nodes) node.Start();
        Until("the cluster is formed", () => world.Nodes.All(node => node.Host!.IsReady));
        world.AddNodes(world.Plan.Spares);
    }

    public ShellWorld World { get; }

    public ClusterConfiguration Cluster => World.Witness.Cluster!;

    public static NodeSet Set(string names) => NodeSet.Of(names.Select(name => NodeId.Parse($"{name}")));

    public ShellNode this[char name] => World.Node(NodeId.Parse($"{name}"));

    public void Pass(long time) => World.Loop.Run(time, () => false);

    public void Until(string what, Func<bool> holds)
    {
        if (!World.Loop.Run(Patience, holds)) throw new Violation(null, $"it does not happen that {what}");
    }

    public void Crash(string names) => names.ToList().ForEach(name => this[name].Crash());

    public void Start(string names) => names.ToList().ForEach(name => this[name].Start());

    public T Ask<T>(char name, Func<ReplicaHost, Task<T>> ask)
    {
        Task<T>? answer = null;
        this[name].Process!.Run(() => answer = ask(this[name].Host!));
        Until($"{name} answers", () => answer!.IsCompleted);
        return answer!.GetAwaiter().GetResult();
    }

    /// <summary>Gives a request directly to these replicas, as a proposer does that dies afterwards.</summary>
    public void Deliver(Request request, string names)
    {
        foreach (var name in names)
            if (Ask(name, host => host.Replica.HandleCopyAsync(request, Cluster.ConfigurationEpoch)) is Reply.Rejected)
                throw new Violation(null, $"{name} refuses {request}");
    }

    /// <param name="number">The value; null: deletes the key.</param>
    /// <returns>The revision.</returns>
    public long Write(char at, Key key, int? number)
    {
        Until($"{at} is ready", () => this[at].Host!.IsReady);
        var id = World.NewId();
        var change = number is { } value ? Change.Set(id, Attempt.ValueOf(value)) : Change.Delete(id);
        var result = Ask(at, host => host.Operations.Keys.ChangeAsync(key, change, host.Clock.Deadline));
        return (result as Outcome.Committed)?.Revision ?? throw new Violation(key, $"a write ends as {result}");
    }

    /// <param name="number">The value that the key must have; null: none.</param>
    public void Expect(char at, Key key, int? number)
    {
        var read = Read(at, key);
        if (number is { } value ? !Attempt.ValueOf(value).Equals((read as ReadResult.Found)?.Value)
            : read is not ReadResult.Absent)
            throw new Violation(key, $"{at} reads {read}, and not {number?.ToString() ?? "that it is absent"}");
    }

    public ReadResult Read(char at, Key key)
    {
        Until($"{at} is ready", () => this[at].Host!.IsReady);
        return Ask(at, host => host.Operations.Keys.GetAsync(key, host.Clock.Deadline));
    }

    /// <returns>Why it has not begun; null if it has.</returns>
    public string? TryBegin(char at, VoterChange change) =>
        Ask(at, host => host.ChangeVotersAsync(change, TimeSpan.FromSeconds(5))).Refusal;

    public void Begin(char at, VoterChange change)
    {
        if (TryBegin(at, change) is { } refusal) throw new Violation(null, $"a change is refused: {refusal}");
    }

    public void ChangeTo(char at, string target)
    {
        Begin(at, VoterChange.To(Set(target)));
        UntilVoters(target);
    }

    public void Cancel(char at)
    {
        var result = Ask(at, host => host.CancelChangeAsync(TimeSpan.FromSeconds(5)));
        if (!result.IsDone) throw new Violation(null, $"a cancel is refused: {result.Refusal}");
    }

    public void UntilVoters(string names) => Until(
        $"the voters are {names}",
        () => Cluster is { IsJoint: false } stable && stable.Current == Set(names)
            && names.All(name => this[name].Process is null || this[name].HasStoredItsVote));
}
