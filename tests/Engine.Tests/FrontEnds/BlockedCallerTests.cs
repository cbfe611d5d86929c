using OrleansKv.Client;

namespace OrleansKv.Engine.Tests.FrontEnds;

/// <summary>
/// A caller may block on a call, so no client may queue work to the caller's scheduler or synchronization context.
/// These tests count such work instead of blocking, because a retry would hide the stall of a blocked attempt.
/// </summary>
[Collection(nameof(FrontEndNode))]
public sealed class BlockedCallerTests(FrontEndNode node)
{
    private interface ICaller
    {
        /// <summary>How many continuations have been queued to this caller.</summary>
        int Queued { get; }

        Task Start(Func<Task> call);
    }

    public static TheoryData<string> Clients => ["HTTP", "Orleans", "embedded"];

    [Theory]
    [MemberData(nameof(Clients))]
    public Task No_call_needs_the_scheduler_of_its_caller(string client) =>
        CheckAsync(client, () => new CountingScheduler());

    [Theory]
    [MemberData(nameof(Clients))]
    public Task No_call_needs_the_synchronization_context_of_its_caller(string client) =>
        CheckAsync(client, () => new CountingContext());

    private async Task CheckAsync(string name, Func<ICaller> newCaller)
    {
        var client = ((ClientFrontEnd)node.Open(name)).Client;
        var key = $"blocked/{Guid.NewGuid():N}";
        var value = Value.FromText("text");
        var put = new BatchOperation.Set(key, value);
        await using var watch = client.WatchAsync(key).GetAsyncEnumerator();
        await using var typedWatch = client.WatchAsync<string>(key).GetAsyncEnumerator();
        await using var typedList = client.ListAsync<string>(key).GetAsyncEnumerator();
        (string Name, Func<Task> Call)[] calls =
        [
            ("open a watch", () => watch.MoveNextAsync().AsTask()),
            ("wait for an event", () => Task.WhenAll(
                watch.MoveNextAsync().AsTask(), Task.Run(() => client.SetAsync(key, "first")))),
            ("close a watch", () => watch.DisposeAsync().AsTask()),
            ("open a typed watch", () => typedWatch.MoveNextAsync().AsTask()),
            ("set", () => client.SetAsync(key, "second")),
            ("get", () => client.GetAsync<string>(key)),
            ("list", () => client.ListPageAsync(new(key, null, 1))),
            ("typed list", () => typedList.MoveNextAsync().AsTask()),
            ("push", () => client.TryPushAsync($"{key}/", value)),
            ("batch", () => client.BatchAsync([put])),
            ("transaction", () => client.TransactAsync(new Transaction().Then(put))),
            ("delete", () => client.DeleteAsync(key)),
            ("status", () => client.GetStatusAsync()),
        ];

        var callers = calls.ToDictionary(call => call.Name, _ => newCaller());
        foreach (var call in calls) await callers[call.Name].Start(call.Call).Soon();
        Assert.DoesNotContain(callers.Keys, call => callers[call].Queued > 0);
    }

    /// <summary>Stands for a grain.</summary>
    private sealed class CountingScheduler : TaskScheduler, ICaller
    {
        private int _tasks;

        public int Queued => _tasks - 1; // the first task starts the call

        public Task Start(Func<Task> call) =>
            Task.Factory.StartNew(call, CancellationToken.None, TaskCreationOptions.None, this).Unwrap();

        protected override void QueueTask(Task task)
        {
            Interlocked.Increment(ref _tasks);
            ThreadPool.QueueUserWorkItem(_ => TryExecuteTask(task));
        }

        protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

        protected override IEnumerable<Task> GetScheduledTasks() => [];
    }

    /// <summary>Stands for the thread of a user interface.</summary>
    private sealed class CountingContext : SynchronizationContext, ICaller
    {
        private int _posts;

        public int Queued => _posts;

        public Task Start(Func<Task> call) => Task.Run(() =>
        {
            SetSynchronizationContext(this); // the thread pool removes it after this work item
            var started = call();
            Assert.Same(this, Current);
            return started;
        });

        public override void Post(SendOrPostCallback d, object? state)
        {
            Interlocked.Increment(ref _posts);
            base.Post(d, state);
        }
    }
}
