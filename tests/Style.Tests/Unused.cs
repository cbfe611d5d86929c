namespace OrleansKv.Style.Tests;

public class Unused
{
    private static readonly string[] Published =
    [
        "Core", "Client", "Client.Orleans", "Grains.Abstractions", "Orleans", "Orleans.Embedded",
        "Orleans.TestingHost", "Aspire.Hosting", "Orleans.Streaming",
    ];

    private static readonly string[] Programs =
    [
        "Common", "Consensus", "Storage", "Replication", "Api", "Hosting", "Redis", "Grains", "Silo", "Cli",
        "Engine", "Orleans.Membership",
    ];

    /// <summary>Members that only tests use, and why they need them.</summary>
    private static readonly Dictionary<string, string> Exceptions = new()
    {
        ["OrleansKv.Client.HttpKeyValueClient.View"] = "shows which nodes a client has learned",
        ["OrleansKv.Consensus.Proposer.TakeEffects"] = "shows all effects of a step at once",
        ["OrleansKv.Engine.WorkLimit.Limit"] = "shows that the limit of the work in progress recovers",
        ["OrleansKv.Replication.Peers.VoterChange.To"] = "names the voters of a scenario as one set",
        ["OrleansKv.Replication.ReplicaHost.Driver"] = "lets the simulation hand over in short pages",
        ["OrleansKv.Replication.ReplicaHost.Seen"] = "shows the simulation which disks a node has seen",
        ["OrleansKv.Storage.MemoryStore.Damage"] = "alters an entry below every checksum",
        ["OrleansKv.Storage.RowCache.Bytes"] = "shows that the cache stays within its bound",
        ["OrleansKv.Storage.RocksStore.Flush"] = "moves rows from memory to files",
    };

    [Fact, Trait("Tier", "2")]
    public void Every_method_and_property_of_the_product_is_used_by_the_product()
    {
        var files = Published.Concat(Programs).Select(Sources.Assembly).ToArray();
        var unused = new DeadCode(files, [.. Published.Select(name => $"OrleansKv.{name}")]).Unused();
        Offenders.None(unused.Except(Exceptions.Keys));
        Offenders.None(Exceptions.Keys.Except(unused).Select(name => $"{name} is used or gone: no exception."));
    }

    [Fact]
    public void A_method_that_only_calls_itself_is_noticed()
    {
        _ = new Specimen().IsUsed();
        var unused = new DeadCode([typeof(Unused).Assembly.Location], []).Unused();
        Assert.Equal(
            [nameof(Specimen.IsNever)],
            unused.Where(name => name.Contains(nameof(Specimen))).Select(name => name.Split('.')[^1]));
    }

    [Fact]
    public void What_a_package_shows_to_its_users_is_not_unused() => Assert.DoesNotContain(
        new DeadCode([typeof(Unused).Assembly.Location], [typeof(Unused).Assembly.GetName().Name!]).Unused(),
        name => name.StartsWith($"{typeof(Unused).FullName}.", StringComparison.Ordinal));

    private sealed class Specimen
    {
        public bool IsUsed() => true;

        public static bool IsNever(int times) => times == 0 || IsNever(times - 1);
    }
}
