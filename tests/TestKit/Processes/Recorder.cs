using System.Collections.Concurrent;
using OrleansKv.TestKit.Histories;

namespace OrleansKv.TestKit.Processes;

/// <summary>Makes requests and records them with their answers, in the checker's terms.</summary>
/// <param name="hasWrongClock">Whether one node's clock may be wrong, which can keep a value for longer.</param>
public sealed class Recorder(bool hasWrongClock = false)
{
    /// <summary>The distance between the values of puts, which all increments of one history cannot bridge.</summary>
    private const int ValueStep = Linearizability.MostOperations;

    private readonly ConcurrentDictionary<string, ConcurrentQueue<Operation>> _histories = new();
    private readonly HistoryClock _clock = new();
    private readonly ClockBounds _bounds =
        hasWrongClock ? HistoryClock.Bounds with { Late = ClockBounds.Unbounded } : HistoryClock.Bounds;
    private int _lastValue;
    private int _count;

    public int Count => Volatile.Read(ref _count);

    public IReadOnlyCollection<string> Keys => [.. _histories.Keys];

    /// <summary>
    /// The history of one key. A put without an answer has a revision if it was read.
    /// </summary>
    public IReadOnlyList<Operation> Of(string key)
    {
        var mine = _histories[key].ToList();
        return mine.ConvertAll(o =>
            o is { Kind: OperationKind.Put, IsOptional: true } ? o with { Revision = RevisionOf(o, mine) } : o);
    }

    public async Task<Answer> GetAsync(NodeClient client, string key)
    {
        var invoked = _clock.Stamp();
        var answer = await client.GetAsync(key);
        if (answer.IsSuccess)
        {
            var found = new Operation(OperationKind.Get, invoked, _clock.Stamp(), Ending.Found,
                Value: int.Parse(answer.Value()), Revision: answer.Revision!.Value);
            Add(key, found with { ExpiresAt = _clock.TimeOf(answer.ExpiresAt()) });
        }
        else if (answer.Status == 404) Add(key, new(OperationKind.Get, invoked, _clock.Stamp(), Ending.Absent));
        return answer;
    }

    /// <param name="revision">Only over this one; 0 whatever is there.</param>
    /// <param name="ttl">The time to live in seconds; 0: none.</param>
    public async Task<Answer> PutAsync(NodeClient client, string key, long revision = 0, int ttl = 0)
    {
        var (value, condition) = (Interlocked.Add(ref _lastValue, ValueStep), default(Condition));
        if (revision != 0) condition = Condition.At(revision);
        var invoked = _clock.Stamp();
        var answer = await client.PutAsync(key, $"{value}", revision == 0 ? null : $"\"{revision}\"", ttl);
        var put = new Operation(
            OperationKind.Put, invoked, _clock.Stamp(), OutcomeOf(answer), condition, value, answer.Revision ?? 0,
            answer.Status == 201);
        AddChange(key, put, ttl, answer);
        return answer;
    }

    /// <param name="ttl">The new time to live in seconds; 0 removes it.</param>
    public async Task<Answer> TouchAsync(NodeClient client, string key, int ttl)
    {
        var invoked = _clock.Stamp();
        var answer = await client.PostOnceAsync($"{key}?op=touch&ttl={(ttl == 0 ? "none" : ttl)}");
        var outcome = answer.Status == 404 ? Ending.ConditionFailed : OutcomeOf(answer);
        var touch = new Operation(
            OperationKind.Touch, invoked, _clock.Stamp(), outcome, Condition.Exists, Revision: answer.Revision ?? 0);
        AddChange(key, touch, ttl, answer);
        return answer;
    }

    /// <param name="ttl">The time to live in seconds, if the increment creates the key; 0: none.</param>
    public async Task<Answer> IncrementAsync(NodeClient client, string key, int ttl)
    {
        var invoked = _clock.Stamp();
        var answer = await client.PostOnceAsync($"{key}?op=increment{(ttl == 0 ? "" : $"&ttl={ttl}")}");
        var increment = new Operation(
            OperationKind.Increment, invoked, _clock.Stamp(), OutcomeOf(answer),
            Value: answer.IsSuccess ? int.Parse(answer.Value()) : 0, Revision: answer.Revision ?? 0,
            Created: answer.Status == 201, By: 1);
        AddChange(key, increment, ttl, answer);
        return answer;
    }

    /// <summary>
    /// The answer to a delete has no revision. To the checker it is a clear of that one key: no condition, no
    /// revision; and a delete that found nothing is a read that did.
    /// </summary>
    public async Task<Answer> DeleteAsync(NodeClient client, string key)
    {
        var invoked = _clock.Stamp();
        var answer = await client.DeleteAsync(key);
        var delete = new Operation(OperationKind.Clear, invoked, _clock.Stamp(), OutcomeOf(answer));
        if (answer.Status == 404) delete = delete with { Kind = OperationKind.Get, Outcome = Ending.Absent };
        if (!answer.IsSurelyNotApplied) Add(key, delete);
        return answer;
    }

    private static Ending OutcomeOf(Answer answer) => answer.Status switch
    {
        >= 200 and < 300 => Ending.Committed,
        412 => Ending.ConditionFailed,
        400 or 409 or 415 => throw new InvalidOperationException($"A valid request was refused: {answer}"),
        _ => Ending.Unknown,
    };

    /// <summary>
    /// The lowest revision at which the value of a put was read. It is 0 if there is none, or if a touch may have given
    /// the value that revision.
    /// </summary>
    private static long RevisionOf(Operation put, List<Operation> history)
    {
        var read = history.Where(o => o.Outcome == Ending.Found && o.Value == put.Value).MinBy(o => o.Revision);
        if (read is null) return 0;
        var mayBeTouched = history.Exists(o =>
            o.Kind == OperationKind.Touch && (o.IsOptional ? o.Invoked < read.Returned : o.Revision == read.Revision));
        return mayBeTouched ? 0 : read.Revision;
    }

    /// <summary>Records a change that was sent only once, unlike a delete, so that a 507 is final.</summary>
    private void AddChange(string key, Operation change, int ttl, Answer answer)
    {
        if (answer.IsSurelyNotApplied || answer.Status == 507) return;
        Add(key, ttl == 0 ? change : change with { TimeToLive = new(ttl * ClockBounds.Second, _bounds) });
    }

    /// <summary>An operation with an unknown outcome may take effect at any later time.</summary>
    private void Add(string key, Operation operation)
    {
        _histories.GetOrAdd(key, _ => new())
            .Enqueue(operation.IsOptional ? operation with { Returned = long.MaxValue } : operation);
        Interlocked.Increment(ref _count);
    }
}
