using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OrleansKv.Client;
using OrleansKv.TestingHost;

namespace OrleansKv.Cluster.Tests.Services;

/// <summary>Hosted workers with both clients, on three real nodes. docs/queues.md.</summary>
[Tier(2)]
public sealed class WorkerTests
{
    private const int Jobs = 20;

    [Fact]
    public async Task Workers_of_both_clients_outlast_a_lost_majority_and_apply_every_job_once()
    {
        await using var cluster = await OrleansKvTestCluster.StartAsync();
        var builder = Host.CreateEmptyApplicationBuilder(new());
        var outage = new Outage();
        builder.Services.AddSingleton(outage)
            .AddOrleansKvWorker<int, Adder>("grains/", o => Configure(o, null))
            .AddOrleansKvWorker<int, Adder>("http/", o => Configure(o, "http"))
            .AddOrleansKvGrainClient(c => c.UseGateways([.. cluster.Gateways]), o => Hurry(o.Retry))
            .AddKeyedOrleansKvHttp("http", cluster.ConnectionString, o => Hurry(o.Retry));
        using var host = builder.Build();
        await host.StartAsync().Soon();
        string[] queues = ["grains/", "http/"];
        foreach (var queue in queues)
            for (var i = 1; i <= Jobs; i++) await cluster.Client.PushAsync(queue, i);

        await Poll.UntilAsync("both workers are in the middle of a job", () => outage.Waiting >= 2);
        await cluster.B.KillAsync();
        await cluster.C.KillAsync();
        await Poll.UntilAsync("both have lost their leases", () => outage.Waiting == 0);
        outage.IsOver = true;
        await Task.WhenAll(cluster.B.RestartAsync(), cluster.C.RestartAsync());

        foreach (var queue in queues)
            await Poll.UntilAsync(
                $"{queue} is empty", async () => await cluster.Client.GetQueueStatusAsync(queue) is { Depth: 0 });
        await host.StopAsync().Soon();
        var read = await cluster.Client.TransactAsync(new Transaction().Then(new BatchOperation.Get("sum")));
        Assert.Equal(Jobs * (Jobs + 1), read.Get<int>("sum"));

        static void Hurry(RetryPolicy retry) => retry.Deadline = TimeSpan.FromSeconds(2);

        static void Configure(OrleansKvWorkerOptions options, string? client)
        {
            options.ClientName = client;
            options.Lease = TimeSpan.FromSeconds(3);
            options.RetryDelay = TimeSpan.Zero;
            options.MaxAttempts = 1000;
        }
    }

    /// <summary>Holds the jobs in the middle of each queue until they are canceled.</summary>
    private sealed class Outage
    {
        private int _waiting;

        public int Waiting => Volatile.Read(ref _waiting);

        public bool IsOver { get; set; }

        public async Task HoldAsync(CancellationToken cancellation)
        {
            Interlocked.Increment(ref _waiting);
            await Task.Delay(Timeout.Infinite, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Interlocked.Decrement(ref _waiting);
        }
    }

    private sealed class Adder(IKeyValueClient store, Outage outage) : IJobHandler<int>
    {
        public async Task HandleAsync(Job<int> job, CancellationToken cancellationToken)
        {
            if (job.Value == Jobs / 2 && !outage.IsOver) await outage.HoldAsync(cancellationToken);
            var add = new BatchOperation.Increment("sum", job.Value);
            await store.TransactAsync(
                new Transaction().Then(add, new BatchOperation.Ack(job.Receipt)), cancellationToken);
        }
    }
}
