using System.Net;
using Microsoft.Data.Sqlite;
using Orleans.Runtime;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Grains;
using OrleansKv.Hosting.Options;
using OrleansKv.Silo.Membership;

namespace OrleansKv.Cluster.Tests.Membership;

/// <summary>A silo has joined a table, and has seen it at version 5.</summary>
public abstract class TableWatchTests
{
    private protected abstract Task<MembershipOptions> NewDatabaseAsync();

    private protected async Task IsLostAfterAsync(bool isLost, Func<MembershipOptions, Task> change)
    {
        var membership = await NewDatabaseAsync();
        await MembershipSchema.EnsureAsync(membership);
        await MembershipRows.RunAsync(membership, $"""
            INSERT INTO OrleansMembershipVersionTable (DeploymentId, Version) VALUES ('{ClusterName.Default}', 5);
            INSERT INTO OrleansMembershipTable (DeploymentId, Address, Port, Generation, SiloName, HostName, Status,
                StartTime, IAmAliveTime)
            VALUES ('{ClusterName.Default}', '127.0.0.1', 3201, 7, 'A', 'host', 3, '2025-01-02', '2025-01-02')
            """);
        var watch = new TableWatch(membership, SiloAddress.New(IPAddress.Loopback, 3201, 7), () => 5, Assert.Null);
        Assert.False(await watch.IsLostAsync(CancellationToken.None));
        await change(membership);
        Assert.Equal(isLost, await watch.IsLostAsync(CancellationToken.None));
    }

    private protected async Task ChangesAreToldApartAsync()
    {
        (bool IsLost, string Change)[] cases =
        [
            (false, "UPDATE OrleansMembershipVersionTable SET Version = 6"),
            (true, "UPDATE OrleansMembershipVersionTable SET Version = 4"),
            (true, "UPDATE OrleansMembershipTable SET Generation = 6"),
            (true, "DELETE FROM OrleansMembershipVersionTable"),
            (true, "DROP TABLE OrleansMembershipTable"),
        ];
        foreach (var (isLost, change) in cases)
            await IsLostAfterAsync(isLost, membership => MembershipRows.RunAsync(membership, change));
    }
}

public sealed class SqliteWatchTests : TableWatchTests, IDisposable
{
    private readonly TempFolder _folder = new();
    private string _file = "";

    public void Dispose()
    {
        SqliteConnection.ClearAllPools();
        _folder.Dispose();
    }

    [Fact]
    public Task A_table_is_lost_if_it_is_older_or_lacks_the_silo() => ChangesAreToldApartAsync();

    [Fact]
    public async Task A_deleted_file_is_lost_although_it_is_still_open_and_is_not_created_again()
    {
        await IsLostAfterAsync(true, _ =>
        {
            File.Delete(_file);
            return Task.CompletedTask;
        });
        Assert.False(File.Exists(_file));
    }

    private protected override Task<MembershipOptions> NewDatabaseAsync()
    {
        _file = _folder[$"{Guid.NewGuid():N}.db"];
        return Task.FromResult(new MembershipOptions(MembershipSchema.Sqlite, $"Data Source={_file}"));
    }
}

/// <summary>
/// The watch tests on PostgreSQL. <see cref="Processes.PostgreSqlOutageTests"/> shows that an outage loses no table.
/// </summary>
[Collection(PostgreSqlCollection.Name)]
[Tier(2)]
public sealed class PostgreSqlWatchTests(PostgreSql server) : TableWatchTests
{
    [PostgreSqlFact]
    public Task A_table_is_lost_if_it_is_older_or_lacks_the_silo() => ChangesAreToldApartAsync();

    private protected override Task<MembershipOptions> NewDatabaseAsync() => server.NewDatabaseAsync();
}
