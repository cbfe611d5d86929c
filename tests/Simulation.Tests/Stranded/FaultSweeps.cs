using OrleansKv.Replication;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Stranded;

/// <summary>
/// Takes A away at each millisecond of each kind of write, as its owner or as its sender. Whatever the survivors then
/// read must still hold after A has returned (rules R190 to R192).
/// </summary>
internal static class FaultSweeps
{
    /// <summary>Milliseconds in which every write ends if nothing fails.</summary>
    private const int WriteTime = 10;

    /// <summary>Milliseconds after which a paused node refuses the requests that have waited for it.</summary>
    private const int LongPause = 6000;

    public static readonly (int Voters, Action<Stage> Play)[] All =
        [(3, ACrashAtAnyMomentIsFinal), (3, APauseAtAnyMomentIsFinal), (3, APartitionAtAnyMomentIsFinal)];

    private static void ACrashAtAnyMomentIsFinal(Stage stage) =>
        Sweep(stage, Stranding.AWhile, () => stage.Crash("A"), () => stage.Start("A"));

    private static void APauseAtAnyMomentIsFinal(Stage stage) =>
        Sweep(stage, LongPause, () => stage['A'].Process!.Pause(10 * LongPause), () => stage['A'].Process!.Resume());

    private static void APartitionAtAnyMomentIsFinal(Stage stage) =>
        Sweep(stage, Stranding.AWhile, () => stage.World.Isolated = stage['A'].Id, stage.Reconnect);

    private static void Sweep(Stage stage, int absence, Action leave, Action comeBack)
    {
        for (var delay = 0; delay < WriteTime; delay++)
        {
            Key[] keys = [.. "AAABBAABC".Select((owner, i) => KeyOf(stage, owner, $"{delay}/{i}"))];
            foreach (var key in keys) stage.Write('B', key, 1);
            stage.Pass(100);
            BeginWrites(stage, keys);
            if (delay > 0) stage.Pass(delay);
            leave();
            stage.Pass(absence);
            var shown = keys.Select(key => ValueAt(stage, 'C', key)).ToArray();
            comeBack();
            stage.Pass(Stranding.AWhile);
            foreach (var (key, value) in keys.Zip(shown))
                TransactionScript.Expect(value, ValueAt(stage, 'A', key), $"the value of {key} after A has returned");
        }
    }

    private static void BeginWrites(Stage stage, Key[] keys)
    {
        var world = stage.World;
        Send('A', keys[0], Change.Set(world.NewId(), Attempt.ValueOf(2)));
        Send('A', keys[1], Change.Delete(world.NewId()));
        Send('B', keys[2], Change.Increment(world.NewId(), 5));
        Send('A', keys[3], Change.Increment(world.NewId(), 5));
        Send('A', keys[4], Change.Delete(world.NewId()));
        Begin('A', host => stage.TransactAsync(host, [keys[5], keys[7]]));
        Begin('B', host => stage.TransactAsync(host, [keys[6], keys[8]]));

        void Send(char at, Key key, Change change) =>
            Begin(at, host => host.Store.ChangeAsync(key, change, default).AsTask());

        void Begin(char at, Func<ReplicaHost, Task> write) => stage[at].Process!.Run(() => _ = write(stage[at].Host!));
    }

    private static Value? ValueAt(Stage stage, char at, Key key) => stage.Read(at, key) switch
    {
        ReadResult.Found found => found.Value,
        ReadResult.Absent => null,
        var other => throw new Violation(key, $"{at} reads {other}"),
    };

    private static Key KeyOf(Stage stage, char owner, string folder) => Enumerable.Range(0, 100)
        .Select(i => Key.From($"{folder}/{i}")).First(key => stage.World.OwnerOf(key) == stage[owner]);
}
