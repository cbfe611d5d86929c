using System.Diagnostics;
using System.Runtime.CompilerServices;
using OrleansKv.Engine;
using OrleansKv.Replication.Diagnostics;

namespace OrleansKv.Grains;

/// <summary>Implements an Orleans client's single-key calls, for both the key grain and the store grain.</summary>
internal static class ClientCalls
{
    /// <summary>
    /// The caller that represents every Orleans client. It has all permissions; with TLS, a client needs a certificate
    /// of the cluster to connect.
    /// </summary>
    public static readonly Caller Client = new(Grant.Everything("an Orleans client"), DoorRules.Default);

    public static Task<KeyRead> GetAsync(StoreEngine engine, string key, CancellationToken cancellation) =>
        GetAsync(engine, key, Consistency.Linearizable, cancellation);

    public static async Task<KeyRead> GetAsync(
        StoreEngine engine, string key, Consistency consistency, CancellationToken cancellation)
    {
        using var span = Trace();
        var read = await engine.GetAsync(Client, KeyOf(engine, key, true), consistency, cancellation);
        var result = read.OrThrow(nameof(key));
        return KeyRead.From(result is ReadResult.Found found ? found.Dated(engine.Time) : result);
    }

    public static async Task<HistoryRead> GetHistoryAsync(
        StoreEngine engine, string key, CancellationToken cancellation)
    {
        using var span = Trace();
        var read = await engine.GetHistoryAsync(Client, KeyOf(engine, key, true), cancellation);
        return read.Refusal is Refusal.Unavailable(var reason)
            ? new() { Unavailable = reason }
            : HistoryRead.From(read.OrThrow(nameof(key)));
    }

    public static async Task<KeyWrite> ChangeAsync(
        StoreEngine engine, string key, KeyChange change, CancellationToken cancellation)
    {
        using var span = Trace();
        ArgumentNullException.ThrowIfNull(change);
        var valid = change.ToChange();
        var (named, caller) = (KeyOf(engine, key, valid.IsDelete), Client with { Deadline = new(change.Deadline) });
        cancellation.ThrowIfCancellationRequested();
        return KeyWrite.From((await engine.ChangeAsync(caller, named, valid, cancellation)).OrThrow(nameof(key)));
    }

    /// <summary>Continues the client's trace in the calling async method, which disposes the span.</summary>
    public static Activity? Trace([CallerMemberName] string method = "") =>
        NodeTraces.EnterGateway(method, StoreContext.Trace);

    /// <summary>Validates a key name.</summary>
    /// <exception cref="ArgumentException">The name is not a valid key for a client.</exception>
    public static Key KeyOf(StoreEngine engine, string key, bool mustExist)
    {
        ArgumentNullException.ThrowIfNull(key);
        return engine.KeyOf(Client, key, mustExist).OrThrow(nameof(key));
    }
}
