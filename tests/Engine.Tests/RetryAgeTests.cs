using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Engine.Tests;

/// <summary>
/// A retry ages while it waits in the engine. Otherwise the store would date it after its first attempt, and could
/// apply it again.
/// </summary>
/// <remarks>docs/internals/protocol/retries.md, rule R60.</remarks>
public sealed class RetryAgeTests : IDisposable
{
    private static readonly TimeSpan Wait = TimeSpan.FromMilliseconds(500);

    private readonly FakeTimeProvider _time = new();
    private readonly ScriptedStore _store = new();
    private readonly StoreEngine _engine;

    public RetryAgeTests() => _engine = TestEngine.Over(_store, _time);

    /// <summary>A caller that arrives now, and waits for write capacity as those of the Redis port do.</summary>
    private Caller Patient =>
        new(Grant.Everything("the test"), new() { WaitsForRoom = true }) { Arrival = Arrival.Now(_time) };

    public void Dispose() => _engine.Dispose();

    [Theory]
    [InlineData(false, 0, 0), InlineData(false, 2, 2.5)]
    [InlineData(true, 0, 0), InlineData(true, 2, 2.5)]
    public async Task A_retry_ages_while_it_waits_for_write_capacity(bool isTransaction, int seconds, double expected)
    {
        var places = await TakeAllCapacityAsync();
        var sending = isTransaction
            ? _engine.TransactAsync(Patient, PlanOf(keys: 1, seconds), default)
            : _engine.ChangeAsync(Patient, Key.From("k"), IncrementOf(seconds), default);
        places.ForEach(place => place.Dispose());
        _time.Advance(Wait);
        Assert.IsType<Outcome.Committed>((await sending).OrThrow());
        Assert.Equal(TimeSpan.FromSeconds(expected), _store.LastChange!.RepeatAge);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task A_large_transaction_ages_once_while_it_waits_for_its_turn(bool waitsForRoom)
    {
        var caller = Patient with { Rules = new() { WaitsForRoom = waitsForRoom } };
        var gate = new TaskCompletionSource();
        _store.Resumed = gate.Task;
        var ahead = _engine.TransactAsync(caller, PlanOf(keys: 1000, seconds: 0), default);
        var sending = _engine.TransactAsync(caller, PlanOf(keys: 1000, seconds: 2), default);
        _time.Advance(Wait);
        gate.SetResult();
        await ahead;
        Assert.IsType<Outcome.Committed>((await sending).OrThrow());
        Assert.Equal(TimeSpan.FromSeconds(2) + Wait, _store.LastChange!.RepeatAge);
    }

    private static Change IncrementOf(int seconds) =>
        Change.Increment(default, 1) with { RepeatAge = TimeSpan.FromSeconds(seconds) };

    private static TransactionPlan PlanOf(int keys, int seconds) => new(
        [.. Enumerable.Range(0, keys).Select(i => Key.From($"k{i}"))], new HashSet<int> { 0 },
        (_, _) => new(TransactionDecision.None))
    {
        Identity = IncrementOf(seconds),
    };

    private async Task<List<WorkLimit.Place>> TakeAllCapacityAsync()
    {
        var places = new List<WorkLimit.Place>();
        while (places.Count < WorkLimit.InitialBytes / WorkLimit.OfChange)
            places.Add((await _engine.Admission.PlaceAsync(0, Patient.Client))!);
        return places;
    }
}
