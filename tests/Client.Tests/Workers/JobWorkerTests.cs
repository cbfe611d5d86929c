using System.Collections.Concurrent;
using System.Reflection;
using System.Threading.Channels;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests.Workers;

/// <summary>The worker's loop, against a store whose every answer the test gives. docs/queues.md.</summary>
public sealed class JobWorkerTests : IDisposable
{
    private static readonly TimeSpan Lease = TimeSpan.FromSeconds(30);

    private readonly WatchedTime _time = new();
    private readonly NotedLog _log = new();
    private readonly CancellationTokenSource _stopping = new(), _abort = new();
    private readonly Channel<Call> _calls = Channel.CreateUnbounded<Call>();
    private readonly TaskCompletionSource _done = new();
    private readonly TaskCompletionSource<CancellationToken> _started = new();

    public void Dispose()
    {
        _stopping.Dispose();
        _abort.Dispose();
    }

    [Fact]
    public async Task A_long_job_keeps_its_lease_through_a_failed_extension_and_is_acknowledged()
    {
        var cancellation = await StartJobAsync();
        for (var i = 0; i < 5; i++)
        {
            await _time.AdvanceByTimerAsync(Lease / 3);
            (await NextAsync("ExtendAsync")).Fail();
            await _time.AdvanceByTimerAsync(Lease / 30);
            var extend = await NextAsync("ExtendAsync");
            Assert.Equal(("receipt", Lease), (extend.Arguments[0], extend.Arguments[1]));
            extend.Answer(true);
        }

        Assert.False(cancellation.IsCancellationRequested);
        _done.SetResult();
        await NextAsync("AckAsync");
    }

    [Fact]
    public async Task A_stale_receipt_cancels_the_job_and_an_early_return_does_not_acknowledge_it()
    {
        var cancellation = await StartJobAsync();
        cancellation.Register(_done.SetResult);
        await _time.AdvanceByTimerAsync(Lease / 3);
        (await NextAsync("ExtendAsync")).Answer(false);

        (await NextAsync("NackAsync")).Answer(false);
        await NextAsync("ClaimAsync");
        Assert.Equal("Warning: The job jobs/1 was canceled, because its lease was lost.", Assert.Single(_log.Lines));
    }

    [Fact]
    public async Task A_job_is_canceled_when_its_lease_runs_out_while_an_extension_hangs()
    {
        var cancellation = await StartJobAsync();
        await _time.AdvanceByTimerAsync(Lease / 3);
        await NextAsync("ExtendAsync");

        _time.Advance((Lease * 2 / 3) - TimeSpan.FromMilliseconds(1));
        Assert.False(cancellation.IsCancellationRequested);
        _time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.True(cancellation.IsCancellationRequested);
    }

    [Theory]
    [InlineData(1, 10), InlineData(2, 20), InlineData(4, 80), InlineData(999, 3600)]
    public async Task The_delay_doubles_with_each_failure_up_to_an_hour(int attempt, int seconds)
    {
        await StartJobAsync(attempt);
        _done.SetException(new OperationCanceledException("The handler's own timeout."));
        Assert.Equal(TimeSpan.FromSeconds(seconds), (await NextAsync("NackAsync")).Arguments[1]);
    }

    [Fact]
    public async Task An_outage_is_logged_once_and_a_finished_job_is_acknowledged_after_it()
    {
        _ = Start();
        for (var i = 0; i < 3; i++)
        {
            (await NextAsync("ClaimAsync")).Fail();
            await _time.AdvanceByTimerAsync(TimeSpan.FromSeconds(1));
        }
        _done.SetResult();
        (await NextAsync("ClaimAsync")).Answer(JobAt(1));
        (await NextAsync("AckAsync")).Fail();
        await _time.AdvanceByTimerAsync(TimeSpan.FromSeconds(1));
        (await NextAsync("AckAsync")).Answer(true);

        await NextAsync("ClaimAsync");
        Assert.Equal(["Warning", "Information"], _log.Lines.Select(line => line.Split(':')[0]));
    }

    [Fact]
    public async Task A_stop_lets_a_claim_on_a_busy_queue_and_its_job_finish()
    {
        var running = Start();
        var claim = await NextAsync("ClaimAsync");
        await _stopping.CancelAsync();
        claim.Answer(JobAt(1));
        Assert.False((await _started.Task.Soon()).IsCancellationRequested);
        _done.SetResult();

        (await NextAsync("AckAsync")).Answer(true);
        await running.Soon();
        Assert.False(_calls.Reader.TryRead(out _));
    }

    [Fact]
    public async Task An_idle_worker_has_one_claim_waiting_and_an_outage_does_not_hold_up_its_stop()
    {
        var running = Start(concurrency: 3);
        Call[] first = [await NextAsync("ClaimAsync"), await NextAsync("ClaimAsync"), await NextAsync("ClaimAsync")];
        foreach (var claim in first) claim.Answer(null);
        var waiting = (ClaimOptions)(await NextAsync("ClaimAsync")).Arguments[1]!;
        Assert.Equal(TimeSpan.FromSeconds(20), waiting.Wait);

        await _stopping.CancelAsync();
        Assert.Equal(waiting with { Wait = TimeSpan.Zero }, (await NextAsync("ClaimAsync")).Arguments[1]);
        await _time.AdvanceByTimerAsync(TimeSpan.FromSeconds(2));
        await running.Soon();
        Assert.False(_calls.Reader.TryRead(out _));
    }

    [Fact]
    public async Task An_abort_returns_the_job_without_a_delay_and_does_not_wait_for_an_outage_to_end()
    {
        var running = Start();
        (await NextAsync("ClaimAsync")).Answer(JobAt(3));
        (await _started.Task.Soon()).Register(_done.SetCanceled);
        await _stopping.CancelAsync();
        await _abort.CancelAsync();

        var nack = await NextAsync("NackAsync");
        Assert.Equal(TimeSpan.Zero, nack.Arguments[1]);
        nack.Fail();
        await running.Soon();
        Assert.Contains("was not recorded", _log.Lines.Last());
    }

    private static ClaimedJob JobAt(int attempt) => new("jobs/1", Value.FromText("a"), attempt, "receipt", default);

    private Task Start(int concurrency = 1)
    {
        var client = DispatchProxy.Create<IKeyValueClient, CalledClient>();
        ((CalledClient)client).Calls = _calls.Writer;
        var options = new OrleansKvWorkerOptions { Concurrency = concurrency, MaxAttempts = 1000 };
        var worker = new JobWorker(client, "jobs/", options, HandleAsync, _log)
        {
            Time = _time,
            Jitter = new UnshuffledRandom(),
        };
        return worker.RunAsync(_stopping.Token, _abort.Token);

        Task HandleAsync(ClaimedJob job, CancellationToken cancellation)
        {
            _started.SetResult(cancellation);
            return _done.Task;
        }
    }

    private async Task<CancellationToken> StartJobAsync(int attempt = 1)
    {
        _ = Start();
        (await NextAsync("ClaimAsync")).Answer(JobAt(attempt));
        return await _started.Task.Soon();
    }

    private async Task<Call> NextAsync(string method)
    {
        var call = await _calls.Reader.ReadAsync().AsTask().Soon();
        Assert.Equal(method, call.Method);
        return call;
    }

    internal sealed record Call(string Method, object?[] Arguments, TaskCompletionSource<object?> Result)
    {
        public void Answer(object? result) => Result.SetResult(result);

        public void Fail() => Result.SetException(new StoreUnavailableException("no majority"));
    }

    /// <summary>Hands each call to the test, and ends it when the test answers or the caller cancels.</summary>
    public class CalledClient : DispatchProxy
    {
        internal ChannelWriter<Call> Calls { get; set; } = null!;

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            var call = new Call(targetMethod!.Name, args!, new());
            Calls.TryWrite(call);
            return call.Method == "ClaimAsync" ? ResultAsync<ClaimedJob?>(call) : ResultAsync<bool>(call);
        }

        private static async Task<T> ResultAsync<T>(Call call) =>
            (T)(await call.Result.Task.WaitAsync((CancellationToken)call.Arguments[^1]!))!;
    }

    private sealed class WatchedTime : FakeTimeProvider
    {
        private readonly ConcurrentQueue<TimeSpan> _timers = new();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            _timers.Enqueue(dueTime);
            return timer;
        }

        /// <summary>Waits until the worker has started a timer of this length, and lets it expire.</summary>
        public async Task AdvanceByTimerAsync(TimeSpan length)
        {
            await Poll.UntilAsync(
                $"a timer of {length} starts", () => _timers.TryDequeue(out var due) && due == length);
            Advance(length);
        }
    }
}
