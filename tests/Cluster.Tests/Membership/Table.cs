using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Hosting;
using OrleansKv.Hosting.Options;

namespace OrleansKv.Cluster.Tests.Membership;

/// <summary>One silo's access to a membership table.</summary>
/// <param name="silo">Is built and not started; null if the access needs none.</param>
internal sealed class Table(IMembershipTable rows, IHost? silo = null) : IAsyncDisposable
{
    public const string Cluster = "table-tests";

    public IMembershipTable Rows => rows;

    public static void Name(ClusterOptions options) => options.ClusterId = options.ServiceId = Cluster;

    public static async Task<Table> OpenAsync(MembershipOptions membership)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleans(silo => silo
            .Configure<ClusterOptions>(Name)
            .UseAdoNetClustering(o =>
                (o.Invariant, o.ConnectionString) = (membership.Invariant, membership.ConnectionString)));
        var silo = builder.Build();
        var table = new Table(silo.Services.GetRequiredService<IMembershipTable>(), silo);
        await table.Rows.InitializeMembershipTableAsync(true);
        return table;
    }

    public async ValueTask DisposeAsync()
    {
        if (silo is IAsyncDisposable host) await host.DisposeAsync();
    }
}

/// <summary>Several silos' access to one table.</summary>
internal sealed class Tables(IReadOnlyList<Table> all) : IAsyncDisposable
{
    public IMembershipTable First => all[0].Rows;

    public static async Task<Tables> OpenAsync(Func<Task<Table>> open, int count)
    {
        var tables = new List<Table>();
        for (var i = 0; i < count; i++) tables.Add(await open());
        return new(tables);
    }

    /// <summary>All at the same time.</summary>
    public async Task<List<bool>> AllAsync(Func<IMembershipTable, int, Task<bool>> act) =>
        [.. await Task.WhenAll(all.Select((table, i) => Task.Run(() => act(table.Rows, i))))];

    public async ValueTask DisposeAsync()
    {
        foreach (var table in all) await table.DisposeAsync();
    }
}
