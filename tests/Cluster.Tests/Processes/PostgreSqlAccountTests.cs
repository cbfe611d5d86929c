using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Npgsql;
using Orleans.Hosting;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Replication.Cluster;
using OrleansKv.Silo.Membership;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Cluster.Tests.Processes;

/// <remarks>docs/configuration.md, PostgreSQL.</remarks>
[Collection(PostgreSqlCollection.Name)]
public sealed class PostgreSqlAccountTests(PostgreSql server)
{
    [PostgreSqlFact]
    public async Task An_account_with_the_rights_of_the_manual_joins_and_a_change_of_its_password_is_reported()
    {
        var admin = await server.NewDatabaseAsync();
        var account = admin with { ConnectionString = admin.ConnectionString + ";Username=kv;Password=secret" };
        var manual = ManualPage.Read("docs/configuration.md").Code("sql");
        await MembershipRows.RunAsync(
            admin, "CREATE ROLE kv LOGIN PASSWORD 'secret'; REVOKE CREATE ON SCHEMA public FROM PUBLIC");
        var refused = await Assert.ThrowsAsync<StartException>(() => MembershipSchema.EnsureAsync(account));
        Assert.Contains("have an administrator create the tables", refused.Message);

        await MembershipSchema.EnsureAsync(admin);
        await MembershipRows.RunAsync(admin, $"DROP TABLE {MembershipQueries.Owner}; {manual[0]}");
        await using var cluster = await ProcessCluster.StartAsync(account);

        await MembershipRows.RunAsync(admin, $"ALTER ROLE kv PASSWORD 'another'; {manual[1]}");
        var found = await cluster.Nodes.DiagnoseAsync("cannot use the membership table", "password authentication");
        await Poll.UntilAsync("A logs it", () => cluster["A"].Log.Contains("password authentication failed"));
        Assert.DoesNotContain("secret", found + cluster["A"].Log);

        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddOrleansKvGrainClient(client => client.UseAdoNetClustering(o =>
            (o.Invariant, o.ConnectionString) = (account.Invariant, account.ConnectionString + ";Pooling=false")));
        using var host = builder.Build();
        await Assert.ThrowsAsync<PostgresException>(() => host.StartAsync().Soon());

        await MembershipRows.RunAsync(admin, "ALTER ROLE kv PASSWORD 'secret'");
        await cluster.Nodes.AssertHealthyAsync();
    }

    [PostgreSqlFact]
    public async Task A_query_that_the_account_may_not_add_is_named_with_its_script()
    {
        var admin = await server.NewDatabaseAsync();
        var account = admin with { ConnectionString = admin.ConnectionString + ";Username=reader;Password=secret" };
        await MembershipSchema.EnsureAsync(admin);
        await MembershipRows.RunAsync(admin, """
            CREATE ROLE reader LOGIN PASSWORD 'secret'; GRANT SELECT ON OrleansQuery TO reader;
            DELETE FROM OrleansQuery WHERE QueryKey LIKE 'CleanupDefunctSilo%'
            """);
        var refused = await Assert.ThrowsAsync<StartException>(() => MembershipSchema.EnsureAsync(account));
        Assert.Matches(
            "lacks CleanupDefunctSiloEntriesKey, and .* Migrations/PostgreSQL-Clustering-3.7.0", refused.Message);
    }
}
