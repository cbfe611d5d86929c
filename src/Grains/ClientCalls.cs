using System.Diagnostics;
using System.Runtime.CompilerServices;
using OrleansKv.Engine;
using OrleansKv.Replication.Diagnostics;

namespace OrleansKv.Grains;

/// <summary>Implements an Orleans client's single-key calls, for both the key grain and the store grain.</summary>
internal static class ClientCalls
{
    /// <summary>
    /// An Orleans client as the engine sees it. It has all permissions; with TLS, a client needs a certificate of the
    /// cluster to connect.
    /// </summary>
    public static readonly Caller Client = new(Grant.Everything("an Orleans client"), FrontEndRules.Default);

    public static async Task<KeyRead> GetAsync(
        StoreEngine engine, Caller caller, string key, Consistency consistency, CancellationToken cancellation)
    {
        using var span = Trace();
        var named = KeyOf(engine, key, mustExist: true);
        var read = await new AdmittedCalls(engine, caller).GetAsync(named, consistency, cancellation);
        if (read.Refusal is Refusal.Overloaded refusal)
            return new() { Kind = ReadKind.Unavailable, Reason = refusal.Message, IsOverloaded = true };
        var result = read.OrThrow(nameof(key));
        return KeyRead.From(result is ReadResult.Found found ? found.Dated(engine.Time) : result);
    }

    public static async Task<HistoryRead> GetHistoryAsync(
        StoreEngine engine, Caller caller, string key, CancellationToken cancellation)
    {
        using var span = Trace();
        var named = KeyOf(engine, key, mustExist: true);
        var read = await new AdmittedCalls(engine, caller).GetHistoryAsync(named, cancellation);
        return read.Refusal is Refusal.Unavailable or Refusal.Overloaded
            ? new() { Unavailable = read.Refusal.Message, IsOverloaded = read.Refusal is Refusal.Overloaded }
            : HistoryRead.From(read.OrThrow(nameof(key)));
    }

    public static Task<KeyWrite> ChangeAsync(
        StoreEngine engine, Caller caller, string key, KeyChange change, CancellationToken cancellation) =>
        ChangeAsync(engine, caller, key, change, StoreContext.Trace, cancellation);

    /// <param name="trace">The client's span. In a shared message, each change has its own.</param>
    public static async Task<KeyWrite> ChangeAsync(
        StoreEngine engine, Caller caller, string key, KeyChange change, ActivityContext trace,
        CancellationToken cancellation)
    {
        using var span = NodeTraces.EnterGateway(nameof(ChangeAsync), trace);
        ArgumentNullException.ThrowIfNull(change);
        var valid = change.ToChange();
        var named = KeyOf(engine, key, valid.IsDelete);
        caller = WithDeadlineOf(change, caller);
        var written = await new AdmittedCalls(engine, caller).ChangeAsync(named, valid, cancellation);
        return IfOverloaded(written.Refusal) ?? KeyWrite.From(written.OrThrow(nameof(key)).ToResult());
    }

    public static Caller WithDeadlineOf(KeyChange change, Caller caller) => change.Deadline == 0
        ? caller
        : caller with { Arrival = caller.Arrival with { Deadline = new(change.Deadline) } };

    /// <summary>
    /// Returns the response to a change that was rejected for overload; otherwise null. The rejection is not thrown,
    /// because clients treat an exception as a lost response.
    /// </summary>
    public static KeyWrite? IfOverloaded(Refusal? refusal) => refusal is Refusal.Overloaded
        ? new() { Kind = WriteKind.NotApplied, Reason = refusal.Message, IsOverloaded = true }
        : null;

    /// <summary>Continues the client's trace in the calling async method, which disposes the span.</summary>
    public static Activity? Trace([CallerMemberName] string method = "") =>
        NodeTraces.EnterGateway(method, StoreContext.Trace);

    /// <exception cref="ArgumentException">The name is not a valid key for a client.</exception>
    public static Key KeyOf(StoreEngine engine, string key, bool mustExist)
    {
        ArgumentNullException.ThrowIfNull(key);
        return engine.KeyOf(Client, key, mustExist).OrThrow(nameof(key));
    }
}
