using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Runtime;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Hosting.Options;
using OrleansKv.Silo.Membership;

namespace OrleansKv.Cluster.Tests.Membership;

/// <summary>Our tables and queries as Orleans itself uses them; the same demands on every database.</summary>
public abstract class AdoNetTableTests : TableTests
{
    /// <summary>An empty database.</summary>
    private protected abstract Task<MembershipOptions> NewDatabaseAsync();

    private protected override async Task<Func<Task<Table>>> NewTableAsync()
    {
        var membership = await NewMadeAsync();
        return () => Table.OpenAsync(membership);
    }

    [Fact]
    public virtual async Task Makers_at_the_same_time_make_the_tables_once()
    {
        var membership = await NewDatabaseAsync();
        var makers = Enumerable.Range(0, Writers)
            .Select(_ => Task.Run(() => MembershipSchema.EnsureAsync(membership)));
        await Task.WhenAll(makers);
        await InsertAsync(membership, Entry(1));

        await MembershipSchema.EnsureAsync(membership);
        await using var table = await Table.OpenAsync(membership);
        Assert.Single((await table.Rows.ReadAllAsync()).Members);
    }

    /// <summary>Orleans' older scripts lack both cleanup queries, and only the first is required.</summary>
    [Fact]
    public virtual async Task Queries_that_exist_are_kept_and_only_required_ones_are_added()
    {
        var membership = await NewMadeAsync();
        await MembershipRows.RunAsync(membership, """
            UPDATE OrleansQuery SET QueryText = 'theirs';
            DELETE FROM OrleansQuery WHERE QueryKey LIKE 'Cleanup%'
            """);

        await MembershipSchema.EnsureAsync(membership);

        await using var connection = await MembershipSchema.OpenAsync(membership);
        await using var ours = connection.CreateCommand();
        ours.CommandText = "SELECT count(*) || ' ' || min(QueryKey) FROM OrleansQuery WHERE QueryText <> 'theirs'";
        Assert.Equal("1 CleanupDefunctSiloEntriesKey", await ours.ExecuteScalarAsync());
    }

    /// <summary>The statement itself: between its read and its delete another silo may write.</summary>
    [Fact]
    public virtual async Task Cleanup_leaves_a_row_that_changed_since_it_was_read()
    {
        var membership = await NewMadeAsync();
        await using var table = await Table.OpenAsync(membership);
        var dead = Entry(1);
        await InsertAsync(membership, dead);
        dead.Status = SiloStatus.Dead;
        await UpdateAsync(table, dead);

        Assert.Equal(0, await CleanUpAsync(membership, dead, dead.IAmAliveTime.AddSeconds(-1), null));
        Assert.Equal(0, await CleanUpAsync(membership, dead, dead.IAmAliveTime, "S127.0.0.1:2009:7,2025-01-02"));
        await UpdateAsync(table, Entry(1));
        Assert.Equal(0, await CleanUpAsync(membership, dead, dead.IAmAliveTime, null));
        await UpdateAsync(table, dead);
        Assert.Equal(1, await CleanUpAsync(membership, dead, dead.IAmAliveTime, null));
    }

    /// <param name="heartbeat">As it was read; so are the votes.</param>
    /// <returns>How many rows were deleted.</returns>
    private static async Task<int> CleanUpAsync(
        MembershipOptions membership, MembershipEntry entry, DateTime heartbeat, string? votes)
    {
        await using var connection = MembershipRows.Connection(membership);
        await connection.OpenAsync();
        await using var command = connection.CreateCommand();
        command.CommandText = "SELECT QueryText FROM OrleansQuery WHERE QueryKey = 'CleanupDefunctSiloEntryKey'";
        command.CommandText = (string)(await command.ExecuteScalarAsync())!;
        Add("DeploymentId", Table.Cluster);
        Add("Address", entry.SiloAddress.Endpoint.Address.ToString());
        Add("Port", entry.SiloAddress.Endpoint.Port);
        Add("Generation", entry.SiloAddress.Generation);
        Add("StartTime", entry.StartTime);
        Add("IAmAliveTime", heartbeat);
        Add("SuspectTimes", votes ?? (object)DBNull.Value);
        return await command.ExecuteNonQueryAsync();

        void Add(string name, object value)
        {
            var parameter = command.CreateParameter();
            (parameter.ParameterName, parameter.Value) = (name, value);
            command.Parameters.Add(parameter);
        }
    }

    [Fact]
    public virtual async Task Clients_find_the_gateways_of_the_living()
    {
        var membership = await NewMadeAsync();
        var dead = Entry(1);
        dead.Status = SiloStatus.Dead;
        await InsertAsync(membership, dead);
        await InsertAsync(membership, Entry(2));
        await using var table = await Table.OpenAsync(membership);

        using var client = Host.CreateEmptyApplicationBuilder(new()).UseOrleansClient(c => c
            .Configure<ClusterOptions>(Table.Name)
            .UseAdoNetClustering(o =>
                (o.Invariant, o.ConnectionString) = (membership.Invariant, membership.ConnectionString)))
            .Build();
        var gateways = client.Services.GetRequiredService<IGatewayListProvider>();
        await gateways.InitializeGatewayListProvider();
        Assert.Equal([1002], (await gateways.GetGateways()).Select(uri => uri.Port));

        await table.Rows.DeleteMembershipTableEntriesAsync(Table.Cluster);
        Assert.Empty(await MembershipRows.ReadAsync(membership));
    }

    private async Task<MembershipOptions> NewMadeAsync()
    {
        var membership = await NewDatabaseAsync();
        await MembershipSchema.EnsureAsync(membership);
        return membership;
    }

    private static Task InsertAsync(MembershipOptions membership, MembershipEntry entry) =>
        InsertAsync(() => Table.OpenAsync(membership), entry);
}
