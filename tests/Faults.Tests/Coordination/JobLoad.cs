using System.Collections.Concurrent;
using OrleansKv.Client;
using OrleansKv.TestKit.Histories;

namespace OrleansKv.Faults.Coordination;

/// <summary>Producers and unreliable workers of one reliable queue, and the history of their calls.</summary>
internal sealed class JobLoad
{
    private const string Queue = "jobs/";

    /// <summary>Every job with a multiple of this number always fails.</summary>
    private const int PoisonEvery = 50;

    private static readonly ClaimOptions Claiming =
        new() { Lease = TimeSpan.FromSeconds(1), Wait = TimeSpan.FromSeconds(1) };

    private readonly HistoryClock _clock = new();
    private readonly ConcurrentQueue<JobHistory.Push> _pushes = [];
    private readonly ConcurrentQueue<JobHistory.Claim> _claims = [];
    private readonly ConcurrentQueue<JobHistory.Use> _uses = [];

    /// <summary>The claims of workers that were paused. Each returns with its receipt after a later claim.</summary>
    private readonly ConcurrentDictionary<long, ClaimedJob> _overslept = [];

    private int _numbered;
    private int _begun;
    private int _stale;

    /// <summary>The number of jobs that have been delivered in their first attempt.</summary>
    public int Begun => Volatile.Read(ref _begun);

    public int Stale => Volatile.Read(ref _stale);

    /// <summary>Pushes more jobs: some with a delay, and some in a transaction.</summary>
    public Task PushAsync(IKeyValueClient client, int jobs) =>
        Parallel.ForAsync(0, jobs, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (_, stop) =>
        {
            var job = Interlocked.Increment(ref _numbered);
            var value = Value.FromJson(job);
            var options = new WriteOptions { Delay = TimeSpan.FromMilliseconds(job % 7 == 0 ? 200 : 0) };
            var withOrder = new Transaction().Then(
                new BatchOperation.Set($"orders/{job}", value), new BatchOperation.Push(Queue, value, options));
            var result = job % 10 == 1
                ? (await client.TryTransactAsync(withOrder, cancellationToken: stop)).Outcome
                : await client.TryPushAsync(Queue, value, options, cancellationToken: stop);
            _pushes.Enqueue(new(job, OutcomeOf(result)));
        });

    /// <summary>Works until it is killed, which may be in the middle of any call.</summary>
    public async Task WorkAsync(IKeyValueClient client, Random random, CancellationToken killed)
    {
        while (!killed.IsCancellationRequested)
            try
            {
                if (await client.ClaimAsync(Queue, Claiming, killed) is { } job)
                    await HandleAsync(client, job, random, killed);
            }
            catch (Exception e) when (IsFailure(e))
            {
                // A job that the call may have claimed is delivered again.
            }
    }

    /// <summary>Whether the queue has only dead letters. While workers run, the count may miss a job.</summary>
    public static async Task<bool> IsDrainedAsync(IKeyValueClient client) =>
        (await client.GetQueueStatusAsync(Queue)).Depth == 0;

    public async Task<JobHistory> ReadHistoryAsync(IKeyValueClient client) => new(
        [.. _pushes], [.. _claims], [.. _uses],
        await client.ListDeadLettersAsync(Queue)
            .Select(letter => new JobHistory.Letter(letter.Value.ToObject<long>(), letter.Attempts)).ToListAsync(),
        Claiming.MaxAttempts);

    public override string ToString() =>
        $"pushes: {string.Join(", ", _pushes.CountBy(push => push.Outcome))}; {_claims.Count} claims; "
        + $"acks: {string.Join(", ", _uses.Where(use => use.IsAck).CountBy(use => use.Outcome))}; "
        + $"{Stale} stale receipts";

    private static bool IsFailure(Exception e) => e is OperationCanceledException or OutcomeUnknownException
        or ChangeNotAppliedException or StoreUnavailableException;

    private static CallOutcome OutcomeOf(WriteResult result) => result switch
    {
        WriteResult.Committed => CallOutcome.Committed,
        WriteResult.Unknown => CallOutcome.Unknown,
        _ => CallOutcome.NotApplied,
    };

    private async Task HandleAsync(IKeyValueClient client, ClaimedJob job, Random random, CancellationToken killed)
    {
        var number = job.Value.ToObject<long>();
        _claims.Enqueue(new(number, job.Attempt, _clock.Stamp()));
        if (job.Attempt == 1) Interlocked.Increment(ref _begun);
        if (_overslept.TryRemove(number, out var old) && old.Attempt < job.Attempt)
        {
            await UseAsync(old, isAck: false, () => client.ExtendAsync(old.Receipt, Claiming.Lease, killed));
            await UseAsync(old, isAck: false, () => client.NackAsync(old.Receipt, default, killed));
            await UseAsync(old, isAck: true, () => client.AckAsync(old.Receipt, killed));
            Interlocked.Increment(ref _stale);
        }
        if (random.Next(10) == 0)
            await UseAsync(job, isAck: false, () => client.ExtendAsync(job.Receipt, Claiming.Lease, killed));
        if (random.Next(20) == 0) _overslept[number] = job;
        else if (number % PoisonEvery == 0 || random.Next(30) == 0)
            await UseAsync(job, isAck: false, () => client.NackAsync(job.Receipt, Claiming.Lease / 20, killed));
        else if (random.Next(10) == 0) await UseAsync(job, isAck: true, CommitAsync);
        else await UseAsync(job, isAck: true, () => client.AckAsync(job.Receipt, killed));

        async Task<bool> CommitAsync()
        {
            var done = new Transaction()
                .Then(new BatchOperation.Increment($"done/{number}"), new BatchOperation.Ack(job.Receipt));
            return (await client.TryTransactAsync(done, killed)).Outcome.FoundOrThrow(job.Key);
        }
    }

    private async Task UseAsync(ClaimedJob job, bool isAck, Func<Task<bool>> call)
    {
        var (sent, outcome) = (_clock.Stamp(), CallOutcome.Unknown);
        try
        {
            outcome = await call() ? CallOutcome.Committed : CallOutcome.NotApplied;
        }
        catch (ChangeNotAppliedException)
        {
            outcome = CallOutcome.NotApplied;
        }
        finally
        {
            _uses.Enqueue(new(job.Value.ToObject<long>(), job.Attempt, isAck, sent, outcome));
        }
    }
}
