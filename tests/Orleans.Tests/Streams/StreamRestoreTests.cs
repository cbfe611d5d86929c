using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using OrleansKv.Embedded;

namespace OrleansKv.Providers.Tests.Streams;

public sealed class StreamRestoreTests
{
    [LongFact]
    public async Task A_backup_has_the_subscriptions_and_the_events_that_were_not_delivered()
    {
        using var folder = new TempFolder();
        var inbox = new Inbox { Handle = item => item == "2" ? throw new IOException() : Task.CompletedTask };
        using (var first = await StartAsync(folder["first"], restoreFrom: null))
        {
            var client = first.Services.GetRequiredService<IClusterClient>();
            await client.GetGrain<ISubscriber>(inbox.Key).SubscribeAsync();
            foreach (var number in Inbox.Numbers(1, 3)) await inbox.Explicit(client).OnNextAsync(number);
            await inbox.UntilAsync("1");
            await first.Services.GetRequiredService<IOrleansKvBackups>().WriteFileAsync(folder["backup"]);
            await first.StopAsync().Soon();
        }
        inbox.Handle = _ => Task.CompletedTask;
        using var second = await StartAsync(folder["second"], folder["backup"]);
        await inbox.Explicit(second.Services.GetRequiredService<IClusterClient>()).OnNextAsync("4");
        await inbox.UntilAsync("4");
        Assert.Equal(Inbox.Numbers(1, 4), inbox.Events.Distinct());
        await second.StopAsync().Soon();
    }

    private static async Task<IHost> StartAsync(string data, string? restoreFrom)
    {
        var host = Host.CreateEmptyApplicationBuilder(new()).UseOrleans(silo => silo
            .Configure<ClusterOptions>(o => (o.ServiceId, o.ClusterId) = ("shop", "test"))
            .ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), gatewayPort: 0)
            .UseOrleansKv(o =>
            {
                o.Nodes.Add(FreePorts.NextAddress());
                (o.DataFolder, o.RestoreFrom) = (data, restoreFrom);
            })
            .AddOrleansKvStreams(Inbox.Provider)).Build();
        await host.StartAsync().Soon();
        return host;
    }
}
