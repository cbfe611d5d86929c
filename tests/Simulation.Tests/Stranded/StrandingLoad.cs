using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Simulation.Shells;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Stranded;

/// <summary>
/// Takes a node away at its own commit, for longer than the times to live, and brings it back with its catch-up
/// delayed. Busy keys would soon overwrite the damage. So this load has keys of its own, which meanwhile are idle, only
/// read, or written once. Times are milliseconds.
/// </summary>
internal sealed class StrandingLoad(ShellWorld world)
{
    private const int KeysPerStranding = 12;
    private const long LongLife = 3_600_000;

    /// <summary>The "few seconds" after its deadline in which the survivors decide a clear.</summary>
    private const long SettleTime = 4000;

    private readonly ShellRequests _ask = new(world);
    private readonly List<Key> _keys = [];
    private readonly Dictionary<Key, long> _revisions = [];
    private int _left = world.Plan.Strandings;

    /// <summary>The keys so far. No other client may write them.</summary>
    public IReadOnlyList<Key> Keys => _keys;

    public bool IsDone => _left == 0;

    /// <summary>How many keys had an entry only at the node that went away.</summary>
    public int StrandedWrites { get; private set; }

    private Dice Dice => world.Dice;

    public void Start()
    {
        if (!IsDone) After(Dice.Around(100), WriteFirstValues);
    }

    private void WriteFirstValues()
    {
        var victim = world.Node(Dice.Pick(world.Voters.ToArray()));

        // Mostly its own keys: it acts on those first when it returns.
        var keys = Enumerable.Range(0, int.MaxValue).Select(i => Key.From($"quiet{i}")).Except(_keys)
            .Where(key => world.OwnerOf(key) == victim || Dice.Chance(0.1)).Take(KeysPerStranding).ToArray();
        _keys.AddRange(keys);
        foreach (var key in keys.Where(_ => Dice.Chance(0.8))) Write(victim, key, world.NewPut(), shortLived: 0.2);
        After(300, () => Strand(victim, keys));
    }

    private void Strand(ShellNode victim, Key[] keys)
    {
        if (world.Plan.StrandsClears || (world.Plan is { Clear: > 0, TransactionClients: 0 } && Dice.Chance(0.3)))
        {
            Key[] target = Dice.Chance(0.5) ? [ControlKeys.ClearTarget] : [];
            LeaveAt(victim, batch =>
                batch.State?.Epoch > victim.Disk.Content.State.Epoch || HasOwnAccept(victim, batch, target));
            _ask.Clear(victim, 0, _ => { });
        }
        else
        {
            // Its accepts stay in its buffers, so that the keys before the one at which it leaves are stranded too.
            Lose(request => IsCatchUp(request) || (request is PeerRequest.Protocol(Request.Accept accept)
                && accept.Ballot.Node == victim.Id && keys.Contains(accept.Key)));
            var commits = Dice.Between(1, 2);
            LeaveAt(victim, batch => HasOwnAccept(victim, batch, keys) && --commits == 0);
            foreach (var key in keys) Write(victim, key, Guarded(key, AnyChange()), shortLived: 0.7);
        }
        After(world.Plan.StrandsClears ? _ask.Limit + SettleTime : 500, () => StayAway(victim, keys));
    }

    private static bool HasOwnAccept(ShellNode node, StoreBatch batch, Key[] keys) => keys.Any(key =>
        batch.Rows.GetValueOrDefault(key) is { Entry: not null } row && row.Accepted.Node == node.Id
        && row.Accepted != node.Disk.Content.Read(key)?.Accepted);

    /// <summary>Cuts the node off when it begins such a commit. It may also crash once the commit is synced.</summary>
    private void LeaveAt(ShellNode victim, Predicate<StoreBatch> isTheCommit) => victim.Disk.Writing = batch =>
    {
        if (world.IsCalm || !isTheCommit(batch)) return;
        world.Note(null, $"{victim.Id} is cut off at its own commit");
        victim.Disk.Writing = null;
        world.Loses = null;
        world.Isolated = victim.Id;
        world.Network.BreakAll(victim.Process!);
        if (Dice.Chance(0.5)) After(2 * world.Plan.SyncTime, victim.Crash);
    };

    private void StayAway(ShellNode victim, Key[] keys)
    {
        victim.Disk.Writing = null;
        world.Loses = null;
        if (world.Plan.StrandsClears) world.History.SettleClears();
        StrandedWrites += keys.Count(key => IsOnlyAt(victim, key));
        var absence = Dice.Between(1500, 3000);
        foreach (var key in keys)
        {
            if (Dice.Chance(0.5)) Write(AnyBut(victim), key, AnyChange(), shortLived: 0.3);
            if (Dice.Chance(0.5)) continue;
            for (var i = 0; i < 4; i++) After(Dice.Between(0, absence), () => _ask.Get(AnyBut(victim), key, _ => { }));
        }
        After(absence, () => Return(victim));
    }

    /// <summary>As behind a backlog, the node acts on its old rows before catch-up replaces them.</summary>
    private void Return(ShellNode victim)
    {
        world.Note(null, $"{victim.Id} returns");
        world.Isolated = null;
        if (victim.Process is null) victim.Start();
        Lose(IsCatchUp);
        After(Dice.Between(1500, 2500), () =>
        {
            world.Loses = null;
            _left--;
            Start();
        });
    }

    private void Lose(Predicate<PeerRequest> isLost) => world.Loses = request => !world.IsCalm && isLost(request);

    private static bool IsCatchUp(PeerRequest request) => request is PeerRequest.Changes or PeerRequest.Entries;

    private bool IsOnlyAt(ShellNode victim, Key key) => victim.Disk.Content.Read(key) is { Entry: not null } row
        && !world.Nodes.Any(node => node != victim && node.Disk.Content.Read(key)?.Accepted >= row.Accepted);

    private Change Guarded(Key key, Change change) =>
        Dice.Chance(world.Plan.StrandedConditional) && _revisions.TryGetValue(key, out var revision)
            ? change with { Condition = Condition.At(revision) }
            : change;

    private Change AnyChange() => Dice.Between(1, 8) switch
    {
        1 => Change.Delete(world.NewId()),
        2 => Change.Touch(world.NewId(), 0),
        3 => Change.Increment(world.NewId(), 2_000_000),
        _ => world.NewPut(),
    };

    /// <param name="shortLived">The chance of a time to live that ends while the node is away.</param>
    private void Write(ShellNode node, Key key, Change change, double shortLived)
    {
        var ttl = Dice.Chance(shortLived) ? Dice.Between(100, 1000) : Dice.Pick(0, LongLife);
        _ask.Change(node, key, change.IsDelete ? change : change.Lasting(ttl), result =>
        {
            if (result is Outcome.Committed committed) _revisions[key] = committed.Revision;
        });
    }

    private ShellNode AnyBut(ShellNode victim) =>
        Dice.Pick([.. world.Nodes.Where(node => node != victim && node.IsVoter).DefaultIfEmpty(victim)]);

    private void After(long delay, Action step) => world.After(delay, () =>
    {
        if (!world.IsCalm) step();
    });
}
