using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace OrleansKv.Providers.Tests.Embedded;

/// <summary>A silo whose thread pool is backed up. Other tests share that pool, so they must wait.</summary>
[Tier(2), Collection(nameof(BusySiloTests)), CollectionDefinition(nameof(BusySiloTests), DisableParallelization = true)]
public sealed class BusySiloTests
{
    /// <summary>Longer than the usual deadline of a call, and than a pause that makes a node refuse changes.</summary>
    private static readonly TimeSpan Backlog = TimeSpan.FromSeconds(10.5);

    [Fact]
    public async Task Grains_that_activate_together_write_their_states_once_despite_a_long_queue_in_the_thread_pool()
    {
        using var folder = new TempFolder();
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleans(silo => silo
            .Configure<SiloMessagingOptions>(o => o.ResponseTimeout = 2 * Poll.Patience)
            .Configure<GrainCollectionOptions>(o => o.ActivationTimeout = 2 * Poll.Patience)
            .ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), gatewayPort: 0)
            .UseOrleansKv(o =>
            {
                o.Nodes.Add("127.0.0.1:0");
                o.DataFolder = folder.Path;
            }));
        using var host = builder.Build();
        await host.StartAsync().Soon();
        var factory = host.Services.GetRequiredService<IGrainFactory>();

        var calls = Enumerable.Range(0, 2000).Select(i => factory.GetGrain<ISavingsGrain>($"{i}").AddAsync(1)).ToList();
        await Task.WhenAny(calls).Soon();
        var until = Environment.TickCount64 + (long)Backlog.TotalMilliseconds;
        for (var i = 0; i < 1000; i++)
            ThreadPool.QueueUserWorkItem(_ => Thread.Sleep((int)Math.Max(0, until - Environment.TickCount64)));

        Assert.All(await Task.WhenAll(calls).Soon(), balance => Assert.Equal(1, balance));
        await host.StopAsync().Soon();
    }
}
