using System.Net;

namespace OrleansKv.Engine;

/// <summary>Who calls the engine, through which door, for whose keys, and until when.</summary>
public sealed record Caller(Grant Grant, DoorRules Rules)
{
    /// <summary>The application whose keys it names, without their prefix; null: the ordinary keys.</summary>
    public string? Application { get; init; }

    /// <summary>Where the call comes from; null if its door does not know.</summary>
    public IPAddress? Address { get; init; }

    /// <summary>The client whose share of the budgets the call uses.</summary>
    public ClientId Client => new(Address, Grant.Holder);

    /// <summary>What the request holds of the node's budgets, if its door has admitted it as a whole.</summary>
    public Reservation? Reservation { get; init; }

    /// <summary>
    /// By the clock of this node: no change is proposed after it. The operation timeout applies if it ends sooner, or
    /// if this is none.
    /// </summary>
    public UnixTime Deadline { get; init; }

    /// <summary>The <see cref="AuditLog"/> has recorded its request.</summary>
    internal bool IsAudited { get; init; }

    /// <param name="keys">A key, or the prefix of all keys that the call concerns; null: none.</param>
    /// <returns>Null if the grant allows it.</returns>
    public Refusal? Lacks(Role role, string? keys = null) =>
        new Need(role, keys, Application) is var need && Grant.Allows(need) ? null : new Refusal.Forbidden(need, Grant);

    /// <summary>Reserves memory for a part of its answer.</summary>
    internal bool TryTake(long bytes) => Reservation?.TryTake(bytes) ?? true;

    /// <inheritdoc cref="Reservation.TryListAsync"/>
    internal Task<bool> TryListAsync(int keys, CancellationToken cancellation) =>
        Reservation?.TryListAsync(keys, cancellation) ?? Task.FromResult(true);
}
