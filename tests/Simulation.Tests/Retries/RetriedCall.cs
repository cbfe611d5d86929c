using System.Runtime.CompilerServices;
using System.Text;
using OrleansKv.Engine;
using OrleansKv.Replication;

namespace OrleansKv.Simulation.Retries;

/// <summary>One call with an idempotency key, whose attempts go through the engines of any nodes.</summary>
internal sealed class RetriedCall
{
    public const string Forgotten = "forgotten";
    public const string Full = "full";
    public const string Unknown = "unknown";
    public const string Refused = "refused";

    public static readonly Key Counter = Key.From("k0");
    public static readonly Key Debit = Key.From("k1");
    public static readonly Key Queue = Key.From("jobs/");
    public static readonly Caller Anyone = new(Grant.Everything("a client"), FrontEndRules.Default);

    private static readonly ConditionalWeakTable<ReplicaHost, FrontEnd> FrontEnds = [];

    private readonly Send _send;

    private RetriedCall(string name, Send send) => (Name, _send) = (name, send);

    private delegate Task<string> Send(FrontEnd frontEnd, Idempotency id, CancellationToken hangUp);

    /// <summary>Its idempotency key.</summary>
    public string Name { get; }

    /// <summary>Whether its attempts keep a receipt, as those with a plain Idempotency-Key do.</summary>
    private bool KeepsReceipt { get; init; }

    public static bool IsDone(string answer) => answer.StartsWith("done", StringComparison.Ordinal);

    public static RetriedCall Increment(string name) => Of(name, Counter, Change.Increment(default, 1));

    public static RetriedCall Of(string name, Key key, Change change) => new(name, async (frontEnd, id, hangUp) =>
        TextOf((await frontEnd.Engine.ChangeAsync(frontEnd.Caller, key, id.Identify(key, change), hangUp)).Value));

    /// <summary>Moves 1 from <see cref="Debit"/> to <see cref="Counter"/>.</summary>
    public static RetriedCall Transfer(string name) =>
        Of(name, new([], [new(Debit, Change.Increment(default, -1)), new(Counter, Change.Increment(default, 1))], []));

    public static RetriedCall Of(string name, TransactionRequest request) => new(name, async (frontEnd, id, hangUp) =>
        (await frontEnd.Engine.TransactAsync(frontEnd.Caller, request with { Idempotency = id }, _ => 0, hangUp)).Value
            is var ended
        && ended?.Result is Outcome.Committed
            ? $"done {string.Join(", ", ended.Results.Select(result => TextOf(result.Written)))}"
            : TextOf(ended?.Result));

    /// <summary>Pushes its name.</summary>
    public static RetriedCall Push(string name) => new(name, async (frontEnd, id, _) => TextOf((await frontEnd.Sequences
        .PushAsync(frontEnd.Caller, Queue, id.Identify(Queue, Change.Set(default, Value.FromText(name))))).Value));

    public static RetriedCall Take(string name) => new(name, async (frontEnd, id, hangUp) =>
        await frontEnd.Engine.TakeAsync(frontEnd.Caller, new(Queue.Text, null, 1), id, _ => 0, hangUp) switch
        {
            { Refusal: not null } => Refused,
            { Value: null } => "done",
            { Value: (Outcome.Committed, { } job) } => $"done {TextOf(job.Entry.Value)}",
            { Value.Outcome: var other } => TextOf(other),
        });

    public static string TextOf(Value? value) => value is null ? "" : Encoding.UTF8.GetString(value.Bytes.Span);

    public static StoreEngine EngineOf(ReplicaHost host) => FrontEnds.GetValue(host, FrontEnd.Of).Engine;

    public RetriedCall WithReceipt() => new(Name, _send) { KeepsReceipt = true };

    /// <param name="age">Milliseconds since the first attempt was sent; 0: this is the first.</param>
    /// <returns>"done" and what it has done, or one of the constants.</returns>
    public async Task<string> SendAsync(ReplicaHost host, long age, CancellationToken hangUp = default)
    {
        try
        {
            var id = new Idempotency(Name, TimeSpan.FromMilliseconds(age)) { KeepsReceipt = KeepsReceipt };
            return await _send(FrontEnds.GetValue(host, FrontEnd.Of), id, hangUp);
        }
        catch (OperationCanceledException) when (hangUp.IsCancellationRequested)
        {
            return Unknown;
        }
    }

    public static string TextOf(Outcome? result) => result switch
    {
        Outcome.Committed done => $"done {done.Number}{TextOf(done.Value)} at {done.Revision}",
        Outcome.Unknown { IsForgotten: var isForgotten } => isForgotten ? Forgotten : Unknown,
        Outcome.InsufficientStorage => Full,
        _ => Refused,
    };

    private sealed record FrontEnd(StoreEngine Engine, SequenceWriter Sequences)
    {
        /// <summary>The caller of a request that arrives now.</summary>
        public Caller Caller => Anyone with { Arrival = Arrival.Now(Engine.Time) };

        public static FrontEnd Of(ReplicaHost host)
        {
            var engine = new StoreEngine(host.Store, host.Watches, host.Ids, new(), host.StoreTime);
            return new(engine, new(engine));
        }
    }
}
