using OrleansKv.Consensus;

namespace OrleansKv.Simulation.Shares;

/// <summary>
/// A random walk through what three replicas can do to two keys that are written, deleted and erased, with and without
/// share terms (rules R56 to R58, and R127). The rules are the product's; messages, catch-up, erasing, clears and
/// crashes happen one at a time and in any order, which whole hosts reach only rarely.
/// </summary>
internal sealed class ShareWalk
{
    /// <summary>The theme in which keys are mostly created and deleted.</summary>
    public const string NewKeys = "new-keys";

    /// <summary>The theme with a key of an application.</summary>
    public const string OfApplications = "applications";

    private const int Steps = 1200;
    private readonly List<Action> _messages = [];
    private readonly List<string> _trace = [];
    private readonly List<Action> _acknowledged = [];
    private ulong _ids;

    private readonly bool _isTraced;

    // How often what happens. Each walk draws its own: some faults only show where others are rare.
    private readonly double _loss;
    private readonly double _disorder;
    private readonly double _turns;
    private readonly double _strangers;
    private readonly double _clears;
    private readonly double _crashes;
    private readonly double _overwrites;

    public ShareWalk(int seed, string? theme = null, bool isTraced = false)
    {
        _isTraced = isTraced;
        Dice = new(seed);
        (_loss, _disorder) = (Dice.Pick(0, 0.02, 0.2), Dice.Pick(0.05, 0.2, 0.5));
        (_turns, _strangers) = (Dice.Pick(0.3, 0.6, 0.9), Dice.Pick(0.05, 0.3, 0.6));
        Eviction = Dice.Pick(0.05, 0.2, 0.5);
        PartialErasing = Dice.Pick(0, 0.05, 0.5);
        (_clears, _crashes) = (Dice.Pick(0, 0.002, 0.01), Dice.Pick(0, 0.002, 0.005));
        Nodes = [.. Enumerable.Range(1, 3).Select(i => new ShareNode(this, new((byte)i)))];
        Keys = [.. SimulatedWorld.KeysOf(2, withSystemKey: false)];
        if (theme == OfApplications) Keys = [Keys[0], Applications.Stored("shop", Keys[1])];
        _overwrites = theme == NewKeys ? 0 : Dice.Pick(0, 0.5, 1);
        Remembered = theme is null ? Dice.Pick(1, Limits.AppliedChanges, Limits.AppliedChanges) : Limits.AppliedChanges;
        Voters = NodeSet.Of(Nodes.Select(node => node.Id));
    }

    public Dice Dice { get; }

    /// <summary>How often a change gets a new proposer, although the key has one.</summary>
    public double Eviction { get; }

    /// <summary>How often a replica is not reached when a tombstone is erased.</summary>
    public double PartialErasing { get; }

    /// <summary>The ids that an entry keeps. With one, every key is busy (rule R70).</summary>
    public int Remembered { get; }

    public IReadOnlyList<ShareNode> Nodes { get; }

    public IReadOnlyList<Key> Keys { get; }

    public NodeSet Voters { get; }

    public ChosenLog Chosen { get; } = new(voters: 3);

    /// <summary>In steps.</summary>
    public long Now { get; private set; }

    /// <summary>Proposers that began without a prepare, and those of them that found a value.</summary>
    public (int All, int OfValues) Claims { get; private set; }

    public static string? Check(int seed) => CheckTheme(seed, null);

    public static string? CheckTheme(int seed, string? theme)
    {
        try
        {
            new ShareWalk(seed, theme).Run();
            return null;
        }
        catch (Violation)
        {
            return Explain(seed, theme);
        }
    }

    private static string Explain(int seed, string? theme)
    {
        var walk = new ShareWalk(seed, theme, isTraced: true);
        try
        {
            walk.Run();
            return $"seed {seed} fails only without a trace";
        }
        catch (Violation broken)
        {
            return $"seed {seed}: {broken.Message}\n{string.Join('\n', walk._trace)}\nrepeat: ./test.sh --seed {seed}";
        }
    }

    public void Run()
    {
        for (; Now < Steps; Now++) Step();
        foreach (var check in _acknowledged) check();
    }

    public void Note(FormattableString what)
    {
        if (_isTraced) _trace.Add($"{Now,5} {FormattableString.Invariant(what)}");
    }

    /// <summary>It arrives at any time after this, or never.</summary>
    public void Send(ShareNode to, Request request, Action<Reply> answer) => _messages.Add(() =>
    {
        if (Dice.Chance(_loss)) return;
        var reply = to.Handle(request);
        if (!Dice.Chance(_loss)) answer(reply);
    });

    /// <summary>A thread continues now, or after some other steps.</summary>
    public void Later(Action step)
    {
        if (Dice.Chance(_disorder)) _messages.Add(step);
        else step();
    }

    public void Claimed(Entry? found) => Claims = (Claims.All + 1, Claims.OfValues + (found?.Value is null ? 0 : 1));

    public void Acknowledged(Key key, Change change, long revision) =>
        _acknowledged.Add(() => Chosen.Acknowledged(key, change.Id, revision));

    private void Step()
    {
        var node = Dice.Pick([.. Nodes]);
        var key = Dice.Pick([.. Keys]);
        foreach (var each in Nodes) each.Tick();
        if (Dice.Chance(_crashes)) node.Crash();
        if (Dice.Chance(_clears)) Clear();
        switch (Dice.Random.Next(100))
        {
            case < 50: Repeatedly(0.6, Deliver); break;
            case < 68: CatchUp(node); break;
            case < 84: foreach (var each in Keys) node.Erase(each); break;
            case < 91: node.PrepareShare(); break;
            case < 98: node.AdoptShare(); break;
            default: Repeatedly(0.4, () => Propose(key)); break;
        }
    }

    private void Repeatedly(double again, Action act)
    {
        do act();
        while (Dice.Chance(again));
    }

    private void Deliver()
    {
        if (_messages.Count == 0) return;
        var at = Dice.Random.Next(Dice.Chance(_disorder) ? _messages.Count : Math.Min(4, _messages.Count));
        var message = _messages[at];
        _messages.RemoveAt(at);
        message();
    }

    private void CatchUp(ShareNode node)
    {
        var peer = Dice.Pick([.. Nodes.Where(other => other != node)]);
        Repeatedly(0.7, () => node.CatchUp(peer));
    }

    /// <summary>At the owner or at any node, with one of its proposers or with a new one.</summary>
    private void Propose(Key key)
    {
        var owner = Rendezvous.Owner(key.Text, Nodes.Select(n => n.Id).ToArray());
        var node = Dice.Chance(_strangers) ? Dice.Pick([.. Nodes]) : Nodes.Single(n => n.Id == owner);
        var id = new OperationId(1UL << 63, ++_ids);
        var isDeleted = Dice.Chance(_turns) ? node.Read(key)?.Entry is { IsTombstone: false } : Dice.Chance(0.5);
        var isSet = !isDeleted || Dice.Chance(_overwrites);
        var change = isSet ? Change.Set(id, Attempt.ValueOf((int)_ids)) : Change.Delete(id);
        node.Propose(key, new ChangeAttempt(change) { LastSentBy = new(1 + Now) });
    }

    private void Clear()
    {
        var next = new Request.InstallEpoch(Nodes.Max(each => each.Epoch) + 1);
        foreach (var each in Nodes) Send(each, next, _ => { });
    }
}
