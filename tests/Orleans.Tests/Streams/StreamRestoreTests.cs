using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using OrleansKv.Embedded;
using OrleansKv.TestKit.Processes;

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

    [Fact, Tier(2)]
    public async Task A_reader_that_outlives_a_restore_delivers_new_events_with_higher_tokens()
    {
        using var folder = new TempFolder();
        var (inbox, port) = (new Inbox(), FreePorts.NextRange(3));
        using var silo = await StartAsync(folder["data"], restoreFrom: null, port);
        var client = silo.Services.GetRequiredService<IClusterClient>();
        await inbox.Implicit(client).OnNextAsync("1");
        await KvAsync($"backup {folder["backup"]}");
        foreach (var number in Inbox.Numbers(2, 4)) await inbox.Implicit(client).OnNextAsync(number);
        await inbox.UntilAsync("4");

        foreach (var prefix in new[] { "streams/events/events/", "_sequences/" })
            await KvAsync($"del --prefix {prefix} --yes");
        await KvAsync($"restore {folder["backup"]} --prefix streams/events/events/");
        await inbox.Implicit(client).OnNextAsync("5");
        await inbox.UntilAsync("5");
        Assert.Equal(Inbox.Numbers(1, 5), inbox.Events);
        Assert.True(inbox.TokenOf("5").SequenceNumber > inbox.TokenOf("4").SequenceNumber);
        await silo.StopAsync().Soon();

        async Task KvAsync(string words)
        {
            var run = await KvCommand.RunAsync(folder.Path, $"{words} --application shop --server 127.0.0.1:{port}");
            Assert.True(run.Code == 0, $"kv {words} ended with {run}");
        }
    }

    private static async Task<IHost> StartAsync(string data, string? restoreFrom, int? httpPort = null)
    {
        var host = Host.CreateEmptyApplicationBuilder(new()).UseOrleans(silo => silo
            .Configure<ClusterOptions>(o => (o.ServiceId, o.ClusterId) = ("shop", "test"))
            .ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), gatewayPort: 0)
            .UseOrleansKv(o =>
            {
                o.Nodes.Add(FreePorts.NextAddress());
                (o.DataFolder, o.RestoreFrom, o.HttpPort) = (data, restoreFrom, httpPort);
            })
            .AddOrleansKvStreams(Inbox.Provider)).Build();
        await host.StartAsync().Soon();
        return host;
    }
}
