using OrleansKv.Consensus;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Reads;

namespace OrleansKv.Replication.Support;

/// <summary>A silo whose grains keep the changes that they get, and answer them as the test says.</summary>
/// <param name="silos">The letters of the nodes whose silos are active in its view.</param>
internal sealed class FakeGrains(string silos) : IKeyGrains
{
    private int _proposals;

    public NodeSet ActiveSilos
    {
        get => IsOutOfMemory ? throw new InsufficientMemoryException() : field;
        set;
    } = NodeSet.Of(silos.Select(name => NodeId.Parse($"{name}")));

    /// <summary>Makes every search for a key's owner throw.</summary>
    public bool IsOutOfMemory { get; set; }

    public TaskCompletionSource<ProposerCall> First { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The answer to every change.</summary>
    public TaskCompletionSource<Outcome> Answer { get; } = new();

    /// <summary>Once it is set, every call is passed on, as by a real grain.</summary>
    public bool Works { get; set; }

    /// <summary>No call arrives.</summary>
    public bool LosesCalls { get; init; }

    /// <summary>The calls of <see cref="Propose"/>.</summary>
    public int Proposals => Volatile.Read(ref _proposals);

    public void Propose(ActiveKey activeKey, ProposerCall proposal)
    {
        Interlocked.Increment(ref _proposals);
        if (Works || proposal.Change is null) activeKey.Propose(proposal);
        else if (!LosesCalls && proposal.TryBegin()) _ = AnswerAsync(proposal);
        if (proposal.Change is not null) First.TrySetResult(proposal);
    }

    /// <summary>Loses the get of an idle key, which its replica then answers.</summary>
    public void Read(Key key, ActiveKey? activeKey, IGrainRead read) => activeKey?.Read(read);

    public void Activate(Key key)
    {
    }

    private async Task AnswerAsync(ProposerCall proposal)
    {
        try
        {
            proposal.Complete(await Answer.Task);
        }
        catch (InvalidOperationException bug)
        {
            proposal.Fail(bug);
        }
    }
}
