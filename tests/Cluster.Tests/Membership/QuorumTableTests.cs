using System.Net;
using System.Text;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Silo.Membership;

namespace OrleansKv.Cluster.Tests.Membership;

/// <summary>The table in the store itself: each silo reads and writes it at another node.</summary>
public sealed class QuorumTableTests(NodesWithoutSilos replicas)
    : TableTests, IClassFixture<NodesWithoutSilos>, IAsyncLifetime
{
    /// <summary>No test finds the table of another.</summary>
    private readonly string _cluster = $"{Guid.NewGuid():N}";

    private int _opened;

    public Task InitializeAsync() => replicas.ReadyAsync();

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task Clears_and_the_loss_of_any_node_and_of_all_at_once_leave_the_table_as_it_is()
    {
        await InsertAsync(OpenAsync, Entry(1));
        var before = await At(0).ReadAllAsync();
        foreach (var node in replicas.Nodes)
        {
            Assert.IsType<Outcome.Committed>(await node.Store.ClearAsync(0, CancellationToken.None));
            await node.StopReplicaAsync();
            var other = replicas.Nodes.First(n => n != node);
            await AssertSameAsync(new QuorumMembershipTable(other.Host.SystemKeys, _cluster));
            await node.StartReplicaAsync();
            await replicas.ReadyAsync();
        }
        foreach (var node in replicas.Nodes) await node.StopReplicaAsync();
        foreach (var node in replicas.Nodes) await node.StartReplicaAsync();
        await replicas.ReadyAsync();
        for (var i = 0; i < 3; i++) await AssertSameAsync(At(i));

        async Task AssertSameAsync(IMembershipTable table)
        {
            var now = await table.ReadAllAsync();
            Assert.Equal(before.Version, now.Version);
            Assert.Equal(before.Members[0].Item1.ToFullString(), Assert.Single(now.Members).Item1.ToFullString());
        }
    }

    /// <summary>Orleans would take an empty table for a cluster without silos, and a refusal for a lost race.</summary>
    [Fact]
    public async Task Without_a_majority_every_call_throws()
    {
        await InsertAsync(OpenAsync, Entry(1));
        var read = await At(0).ReadAllAsync();
        foreach (var node in replicas.Nodes.Skip(1)) await node.StopReplicaAsync();
        try
        {
            await FailsAsync(table => table.ReadAllAsync());
            await FailsAsync(table => table.ReadRowAsync(Address(1)));
            await FailsAsync(table => table.InitializeMembershipTableAsync(true));
            await FailsAsync(table => table.InsertRowAsync(Entry(2), read.Version.Next()));
            await FailsAsync(table => table.UpdateRowAsync(Entry(1), read.Members[0].Item2, read.Version.Next()));
            await FailsAsync(table => table.UpdateIAmAliveAsync(Entry(1)));
            await FailsAsync(table => table.CleanupDefunctSiloEntriesAsync(DateTimeOffset.MaxValue));
            await FailsAsync(table => table.DeleteMembershipTableEntriesAsync(_cluster));
        }
        finally
        {
            foreach (var node in replicas.Nodes.Skip(1)) await node.StartReplicaAsync();
        }
        await replicas.ReadyAsync();
        Assert.Equal(read.Version, (await At(1).ReadAllAsync()).Version);

        async Task FailsAsync(Func<IMembershipTable, Task> call) =>
            Assert.StartsWith(
                "The membership cannot be ", (await Assert.ThrowsAsync<OrleansException>(() => call(At(0)))).Message,
                StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_heartbeat_of_a_silo_does_not_count_for_the_next_one_at_its_address()
    {
        var (first, second) = (Entry(1), Entry(1));
        second.SiloAddress = SiloAddress.New(first.SiloAddress.Endpoint, first.SiloAddress.Generation + 1);
        await InsertAsync(OpenAsync, first);
        await InsertAsync(OpenAsync, second);
        first.IAmAliveTime = first.IAmAliveTime.AddMinutes(1);
        await At(0).UpdateIAmAliveAsync(first);
        Assert.Equal(first.IAmAliveTime, await AliveAsync(first));
        Assert.Equal(second.IAmAliveTime, await AliveAsync(second));

        async Task<DateTime> AliveAsync(MembershipEntry silo) =>
            Assert.Single((await At(1).ReadRowAsync(silo.SiloAddress)).Members).Item1.IAmAliveTime;
    }

    [Fact]
    public async Task A_table_is_deleted_with_its_heartbeats_and_that_of_another_cluster_is_not()
    {
        var entry = Entry(1);
        entry.SiloAddress = SiloAddress.New(IPAddress.Parse("2001:db8::1"), 3200, 7);
        await InsertAsync(OpenAsync, entry);
        await At(0).UpdateIAmAliveAsync(entry);
        await At(1).DeleteMembershipTableEntriesAsync($"{_cluster}-other");
        Assert.Equal(entry.SiloAddress, Assert.Single((await At(2).ReadAllAsync()).Members).Item1.SiloAddress);
        await At(1).DeleteMembershipTableEntriesAsync(_cluster);
        Assert.Empty((await At(2).ReadAllAsync()).Members);
        var left = await replicas.Nodes[0].Host.SystemKeys.ListAsync($"membership/{_cluster}", CancellationToken.None);
        Assert.Empty(left!);
    }

    [Fact]
    public async Task Cleanup_raises_the_version_and_removes_the_heartbeat_of_an_address_that_is_not_used_again()
    {
        var (dead, live) = (Entry(1), Entry(2));
        dead.Status = SiloStatus.Dead;
        foreach (var entry in new[] { dead, live })
        {
            await InsertAsync(OpenAsync, entry);
            await At(0).UpdateIAmAliveAsync(entry);
        }
        await At(1).CleanupDefunctSiloEntriesAsync(DateTimeOffset.MaxValue);
        Assert.Equal(3, (await At(2).ReadAllAsync()).Version.Version);
        var left = await replicas.Nodes[0].Host.SystemKeys.ListAsync($"membership/{_cluster}/", CancellationToken.None);
        Assert.EndsWith($"/{live.SiloAddress.Endpoint}", Assert.Single(left!).Name, StringComparison.Ordinal);
    }

    /// <summary>An upgraded cluster reads the keys that the last release has stored.</summary>
    [Fact]
    public async Task Rows_and_heartbeats_are_stored_as_released()
    {
        var entry = Entry(1);
        entry.RoleName = "node";
        await InsertAsync(OpenAsync, entry);
        await At(0).UpdateIAmAliveAsync(entry);
        var keys = await replicas.Nodes[0].Host.SystemKeys.ListAsync($"membership/{_cluster}", CancellationToken.None);
        Assert.Equal(
            [
                "{'Version':1,'Silos':[{'Address':'127.0.0.1:2001@7','ETag':'1','Status':3,'Name':'S1','Host':'host',"
                + "'ProxyPort':1001,'StartTime':'2025-01-02T03:04:05Z','IAmAliveTime':'2025-01-02T03:04:06Z',"
                + "'Suspects':[]}]}",
                "{'Generation':7,'At':'2025-01-02T03:04:06Z'}",
            ],
            keys!.Select(key => Encoding.UTF8.GetString(key.Value.Bytes.Span).Replace('"', '\'')));
    }

    private protected override Task<Func<Task<Table>>> NewTableAsync() => Task.FromResult<Func<Task<Table>>>(OpenAsync);

    private Task<Table> OpenAsync() => Task.FromResult(new Table(At(Interlocked.Increment(ref _opened) % 3)));

    private IMembershipTable At(int node) => new QuorumMembershipTable(replicas.Nodes[node].Host.SystemKeys, _cluster);
}
