using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OrleansKv.Client.Tests.Support;
using OrleansKv.TestingHost;

namespace OrleansKv.Client.Tests.Workers;

/// <summary>AddOrleansKvWorker in a host, over a real store in memory. docs/queues.md.</summary>
public sealed class HostedWorkerTests : IAsyncLifetime
{
    private readonly HostApplicationBuilder _builder = Host.CreateEmptyApplicationBuilder(new());
    private readonly Channel<Delivery> _deliveries = Channel.CreateUnbounded<Delivery>();
    private readonly NotedLog _log = new();
    private InMemoryKeyValueClient _store = null!;

    public async Task InitializeAsync()
    {
        _store = await InMemoryKeyValueClient.StartAsync();
        _builder.Services.AddSingleton<IKeyValueClient>(_store).AddSingleton(_deliveries);
        _builder.Logging.AddProvider(new LogProvider(_log));
    }

    public async Task DisposeAsync() => await _store.DisposeAsync();

    [Fact]
    public async Task The_outbox_of_the_page_is_in_this_file_and_runs()
    {
        var (builder, store, mailer) = (_builder, (IKeyValueClient)_store, new Mailer());
        builder.Services.AddSingleton(mailer);

        builder.Services.AddOrleansKvWorker<SendMail, MailHandler>("mail/", o => o.Concurrency = 4);

        using var host = builder.Build();
        await host.StartAsync();
        var order = new Order(7, "ada@example.com");
        for (var attempt = 1; attempt <= 2; attempt++)
        {
            var mail = new SendMail(order.Email, "Thanks!");
            var placed = await store.TransactAsync(new Transaction()
                .If($"orders/{order.Id}", Condition.Absent)
                .Then(
                    new BatchOperation.Set($"orders/{order.Id}", Value.FromJson(order, store.Json)),
                    new BatchOperation.Push("mail/", Value.FromJson(mail, store.Json))));
            Assert.Equal(attempt == 1, placed.Succeeded);
            if (placed.Succeeded) Assert.Equal(SequenceKeys.KeyAt("mail/", 1), placed.GetPushedKey("mail/"));
        }

        await store.PushAsync("mail/", new SendMail("ada@example.com", "Welcome!"));

        await EmptyAsync("mail/");
        Assert.Equal(["Thanks!", "Welcome!"], mailer.Sent.Values.Order());
        await host.StopAsync().Soon();
        var samples = ManualPage.Read("docs/queues.md").Section("## A worker in .NET").Code("csharp");
        Assert.Empty(ManualPage.MissingFrom("tests/Client.Tests/Workers/HostedWorkerTests.cs", samples));
    }

    [Fact]
    public async Task A_handler_commits_its_writes_with_the_acknowledgment()
    {
        _builder.Services.AddOrleansKvWorker<long, SalesHandler>("sales/");
        using var host = await StartAsync();
        foreach (var amount in new[] { 3, 4 }) await _store.PushAsync("sales/", amount);

        await EmptyAsync("sales/");
        await host.StopAsync().Soon();
        Assert.Equal(7, await _store.GetAsync<long>("revenue"));
        Assert.DoesNotContain(_log.Lines, line => line.Contains("job", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Unreadable_and_failing_jobs_become_dead_letters_and_block_no_other()
    {
        _builder.Services.AddOrleansKvWorker<int, Handler>(
            "jobs/", o => (o.MaxAttempts, o.RetryDelay) = (2, TimeSpan.Zero));
        var unreadable = await _store.PushAsync("jobs/", Value.FromText("not a number"));
        var failing = await _store.PushAsync("jobs/", -1);
        await _store.PushAsync("jobs/", 1);
        using var host = await StartAsync();

        for (var i = 0; i < 3; i++)
        {
            var delivery = await NextAsync();
            if (delivery.Job.Value < 0) delivery.Done.SetException(new InvalidOperationException());
            else delivery.Done.SetResult();
        }

        await EmptyAsync("jobs/");
        var dead = await _store.ListDeadLettersAsync("jobs/").ToListAsync();
        Assert.Equal([(unreadable, 2), (failing, 2)], dead.Select(letter => (letter.Key, letter.Attempts)).Order());
        Assert.Equal(2, _log.Lines.Count(line => line.EndsWith("becomes a dead letter.", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_stop_finishes_or_returns_the_running_jobs_and_claims_no_more(bool finishInTime)
    {
        _builder.Services.AddOrleansKvWorker<int, Handler>(
            "jobs/", o => (o.Concurrency, o.StopGrace) = (2, TimeSpan.FromHours(finishInTime ? 1 : 0)));
        for (var i = 0; i < 3; i++) await _store.PushAsync("jobs/", i);
        using var host = await StartAsync();
        Delivery[] running = [await NextAsync(), await NextAsync()];
        Assert.NotSame(running[0].Handler, running[1].Handler);

        var worker = host.Services.GetServices<IHostedService>().OfType<IHostedLifecycleService>().Single();
        await worker.StoppingAsync(default);
        if (finishInTime) Array.ForEach(running, delivery => delivery.Done.SetResult());
        await host.StopAsync().Soon();

        var attempts = new List<int>();
        while (await _store.ClaimAsync("jobs/") is { } job) attempts.Add(job.Attempt);
        Assert.Equal(finishInTime ? [1] : [1, 2, 2], attempts.Order());
    }

    [Fact]
    public async Task A_job_whose_claim_the_stop_has_canceled_is_still_done_in_its_first_attempt()
    {
        await using var cluster = await KvCluster.StartAsync();
        var (store, claimed) = (cluster.Client(), new TaskCompletionSource());
        cluster.A.Fault = async (context, next) =>
        {
            if (context.Request.Query["wait"] is not [not "0"])
            {
                await next();
                return;
            }
            await store.PushAsync("jobs/", 1);
            context.Response.Body = new MemoryStream();
            await next();
            claimed.SetResult();
            await Faults.Hang(context, next);
        };
        _builder.Services.AddSingleton<IKeyValueClient>(store).AddOrleansKvWorker<int, Handler>("jobs/");
        using var host = await StartAsync();
        await claimed.Task.Soon();

        var stopped = host.StopAsync();
        var delivery = await NextAsync();
        delivery.Done.SetResult();
        await stopped.Soon();

        Assert.Equal((1, 0), (delivery.Job.Attempt, (await store.GetQueueStatusAsync("jobs/")).Depth));
    }

    [Fact]
    public async Task One_handler_serves_two_queues()
    {
        _builder.Services.AddOrleansKvWorker<int, Handler>("a/").AddOrleansKvWorker<int, Handler>("b/");
        using var host = await StartAsync();
        string[] keys = [await _store.PushAsync("a/", 1), await _store.PushAsync("b/", 2)];
        Assert.Equal(keys, new[] { (await NextAsync()).Job.Key, (await NextAsync()).Job.Key }.Order());
    }

    [Fact]
    public async Task A_handler_that_cannot_be_created_fails_the_start_and_costs_no_attempt()
    {
        await _store.PushAsync("mail/", new SendMail("ada@example.com", "Welcome!"));
        _builder.Services.AddOrleansKvWorker<SendMail, MailHandler>("mail/");
        Assert.Contains(nameof(Mailer), (await Assert.ThrowsAsync<InvalidOperationException>(StartAsync)).Message);
        Assert.Equal(1, (await _store.ClaimAsync("mail/"))!.Attempt);
    }

    [Fact]
    public async Task A_wrong_queue_or_option_is_reported_before_any_claim()
    {
        Assert.Throws<ArgumentException>("queue", () => _builder.Services.AddOrleansKvWorker<int, Handler>(""));
        _builder.Services.AddOrleansKvWorker<int, Handler>("jobs/", o => o.Concurrency = 0);
        Assert.Contains("Concurrency is 0", (await Assert.ThrowsAsync<OptionsValidationException>(StartAsync)).Message);
    }

    private async Task<IHost> StartAsync()
    {
        var host = _builder.Build();
        await host.StartAsync();
        return host;
    }

    private Task<Delivery> NextAsync() => _deliveries.Reader.ReadAsync().AsTask().Soon();

    private Task<TimeSpan> EmptyAsync(string queue) =>
        Poll.UntilAsync("the queue is empty", async () => (await _store.GetQueueStatusAsync(queue)).Depth == 0);

    private sealed record Delivery(Job<int> Job, Handler Handler, TaskCompletionSource Done);

    private sealed class Handler(Channel<Delivery> deliveries) : IJobHandler<int>
    {
        public Task HandleAsync(Job<int> job, CancellationToken cancellationToken)
        {
            var done = new TaskCompletionSource();
            deliveries.Writer.TryWrite(new(job, this, done));
            return done.Task.WaitAsync(cancellationToken);
        }
    }

    public sealed record Order(long Id, string Email);

    public sealed class Mailer
    {
        public System.Collections.Concurrent.ConcurrentDictionary<string, string> Sent { get; } = [];

        public Task SendAsync(string to, string text, string idempotencyKey, CancellationToken cancellationToken)
        {
            Sent[$"{to} {idempotencyKey}"] = text;
            return Task.CompletedTask;
        }
    }

    public sealed record SendMail(string To, string Text);

    public sealed class MailHandler(Mailer mailer) : IJobHandler<SendMail>
    {
        public Task HandleAsync(Job<SendMail> job, CancellationToken cancellationToken) =>
            mailer.SendAsync(job.Value.To, job.Value.Text, idempotencyKey: job.Key, cancellationToken);
    }

    public sealed class SalesHandler(IKeyValueClient store) : IJobHandler<long>
    {
        public Task HandleAsync(Job<long> job, CancellationToken cancellationToken) => store.TransactAsync(
            new Transaction().Then(
                new BatchOperation.Increment("revenue", job.Value), new BatchOperation.Ack(job.Receipt)),
            cancellationToken);
    }
}
