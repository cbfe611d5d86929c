using Polly;
using Polly.CircuitBreaker;

namespace OrleansKv.Client.Caching;

/// <summary>
/// The cache's circuit breaker. After repeated failures, calls fail immediately for a while instead of waiting for a
/// store that is down. Then one call tries the store again.
/// </summary>
/// <remarks>Other calls have no circuit breaker: a cache must fail fast, but a writer wants its retries.</remarks>
internal sealed class CacheCircuit
{
    /// <summary>
    /// The fewest calls in a sampling window that can open the circuit, and the lowest number that the breaker allows.
    /// A single failure may be due to one key or one slow moment.
    /// </summary>
    private const int Calls = 2;

    /// <summary>
    /// The failure ratio that opens the circuit. It is above half, so one failure in two calls does not.
    /// </summary>
    private const double FailedShare = 0.51;

    /// <summary>The shortest sampling window that the breaker allows.</summary>
    private static readonly TimeSpan ShortestSample = TimeSpan.FromSeconds(0.5);

    private readonly ResiliencePipeline _pipeline;

    public CacheCircuit(OrleansKvCacheOptions options, TimeProvider time)
    {
        // Long enough that two successive calls, each of which waits for its deadline, fall into one window.
        var sample = options.Deadline * 3;
        _pipeline = new ResiliencePipelineBuilder { TimeProvider = time }
            .AddCircuitBreaker(new()
            {
                MinimumThroughput = Calls,
                FailureRatio = FailedShare,
                SamplingDuration = sample > ShortestSample ? sample : ShortestSample,
                BreakDuration = options.BreakDuration,
                ShouldHandle = new PredicateBuilder().Handle<KeyValueException>(IsOutage),
            })
            .Build();
    }

    /// <exception cref="StoreUnavailableException">The circuit is open: the store was not called.</exception>
    public async Task<T> RunAsync<T>(
        Func<CancellationToken, Task<T>> call, CancellationToken cancellationToken)
    {
        try
        {
            return await _pipeline.ExecuteAsync(
                static async (call, stop) => await call(stop).ConfigureAwait(false), call, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (BrokenCircuitException e)
        {
            throw new StoreUnavailableException(
                "the store was unavailable a moment ago; the cache tries it again in "
                + $"{e.RetryAfter?.TotalSeconds ?? 0:0.#} s.");
        }
    }

    /// <summary>
    /// Whether an error counts toward opening the circuit. A rejected request or failed condition does not.
    /// </summary>
    private static bool IsOutage(KeyValueException e) =>
        e is StoreUnavailableException or ChangeNotAppliedException or OutcomeUnknownException;
}
