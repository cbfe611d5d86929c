using System.Reflection;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Client;

namespace OrleansKv.Providers.Tests;

/// <summary>What Orleans demands of a grain directory.</summary>
public sealed class DirectoryTests(StoreCluster cluster) : ProviderTest(cluster)
{
    private KeyValueGrainDirectory Subject => field ??= Open(Store());

    [Fact]
    public async Task A_grain_is_found_only_while_it_is_registered_and_only_in_its_cluster()
    {
        var address = Address(1);
        Assert.Null(await Subject.Lookup(Grain()));
        Assert.Equal(address, await Subject.Register(address));
        var found = await Subject.Lookup(Grain());
        Assert.Equal((address, address.MembershipVersion), (found, found!.MembershipVersion));
        Assert.Null(await Open(Store("green")).Lookup(Grain()));
        await Subject.Unregister(address);
        await Subject.Unregister(address);
        Assert.Null(await Subject.Lookup(Grain()));
    }

    [Fact]
    public async Task Another_activation_or_silo_neither_replaces_nor_removes_an_entry()
    {
        var address = (await Subject.Register(Address(1)))!;
        foreach (var other in new[] { Address(1), Address(2, activation: address.ActivationId) })
        {
            Assert.Equal(address, await Subject.Register(other));
            Assert.Equal(address, await Subject.Register(other, other));
            await Subject.Unregister(other);
        }
        Assert.Equal(address, await Subject.Lookup(Grain()));
    }

    [Fact]
    public async Task Of_silos_that_register_or_replace_at_the_same_time_all_learn_the_one_winner()
    {
        var previous = Address(9);
        for (var round = 0; round < 2; round++)
        {
            var addresses = Enumerable.Range(0, 6).Select(silo => Address(silo)).ToArray();
            var results = await Task.WhenAll(addresses.Select(address => Open(Store()).Register(address, previous)));
            previous = Assert.Single(results.Distinct())!;
            Assert.Contains(previous, addresses);
            Assert.Equal(previous, await Subject.Lookup(Grain()));
        }
    }

    [Fact]
    public async Task The_entries_of_dead_silos_are_removed_but_not_one_that_was_replaced_meanwhile()
    {
        var addresses = Enumerable.Range(0, 6).Select(i => Address(i % 3, $"{i}")).ToArray();
        foreach (var address in addresses) await Subject.Register(address);
        var moved = Address(2, "0");
        Cluster.Fault = async (context, next) =>
        {
            if (context.Request.Method == "DELETE") await Subject.Register(moved, addresses[0]);
            await next();
        };
        await Subject.UnregisterSilos([Silo(0), Silo(1), Silo(2, generation: 6)]);
        Assert.Equal<IEnumerable<GrainAddress?>>(
            [moved, null, addresses[2], null, null, addresses[5]],
            await Task.WhenAll(addresses.Select(address => Subject.Lookup(address.GrainId))));
        Assert.Equal(3, (await KeysAsync()).Count);
    }

    [Fact]
    public async Task While_one_silo_sweeps_the_others_do_not_read_the_directory()
    {
        var listings = 0;
        Cluster.Fault = async (context, next) =>
        {
            if (StoreCluster.IsListing(context) && ++listings == 1) await Open(Store()).UnregisterSilos([Silo(1)]);
            await next();
        };
        await Subject.UnregisterSilos([Silo(1)]);
        Assert.Equal(1, listings);
    }

    /// <summary>After an exception, Orleans would stop telling the directory of dead silos.</summary>
    [Fact]
    public async Task A_sweep_that_fails_does_not_throw_but_a_lookup_does()
    {
        var directory = Open(Store(deadline: TimeSpan.FromMilliseconds(100)));
        Cluster.Fault = StoreCluster.RefuseAsync;
        await directory.UnregisterSilos([Silo(1)]);
        await Assert.ThrowsAsync<OrleansException>(() => directory.Lookup(Grain()));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_replica_that_is_behind_never_decides_where_a_grain_lives(bool hasFormerEntry)
    {
        var (former, current) = (Address(1), Address(2));
        await Subject.Register(former);
        var key = Assert.Single(await KeysAsync()).Key;
        var stale = hasFormerEntry ? await Store().GetAsync(key, default) : await Store().Client.TryGetAsync("none");
        var lagging = WithReplica(stale!);
        await Subject.Register(current, former);

        Assert.Equal(hasFormerEntry ? current : null, await lagging.Lookup(Grain()));
        Assert.Equal(current, await lagging.Register(Address(3)));
        Assert.Equal(current, await lagging.Register(Address(3), former));
        await lagging.Unregister(former);
        Assert.Equal(current, await Subject.Lookup(Grain()));
        await lagging.Unregister(current);
        Assert.Null(await Subject.Lookup(Grain()));
    }

    /// <summary>An entry that only one replica has stored shares its revision with the one that was chosen.</summary>
    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_stranded_entry_is_not_mistaken_for_the_live_one_with_its_revision(bool replaces)
    {
        var (stranded, live) = (Address(1), Address(2));
        await Subject.Register(live);
        var revision = Assert.Single(await KeysAsync()).Revision;
        var returned = WithReplica(new ReadResult.Found(JsonRows.Encode(DirectoryRow.Of(stranded)), revision, null));

        await (replaces ? returned.Register(Address(1), stranded) : returned.Unregister(stranded));
        Assert.Equal(live, await Subject.Lookup(Grain()));
    }

    internal static KeyValueGrainDirectory Open(ProviderStore store) =>
        new(store, TimeSpan.Zero, Serializers, NullLogger<KeyValueGrainDirectory>.Instance);

    private static GrainAddress Address(int silo, string key = "one", ActivationId? activation = null) => new()
    {
        GrainId = Grain(key),
        SiloAddress = Silo(silo),
        ActivationId = activation ?? ActivationId.NewId(),
        MembershipVersion = new(51),
    };

    private KeyValueGrainDirectory WithReplica(ReadResult row)
    {
        var client = DispatchProxy.Create<IClientWithReplica, LaggingClient>();
        ((LaggingClient)client).Store = Store().Client;
        ((LaggingClient)client).Stale = row;
        return Open(Store(client: client));
    }

    internal interface IClientWithReplica : IKeyValueClient, IHasReplica;

    /// <summary>Its replica always gives the same answer.</summary>
    public class LaggingClient : DispatchProxy
    {
        public IKeyValueClient? Store { get; set; }

        public ReadResult? Stale { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.DeclaringType == typeof(IHasReplica)
                ? new ValueTask<LocalHint?>(LocalHint.Of(Stale!))
                : targetMethod.Invoke(Store, args);
    }
}
