using System.Net;

namespace OrleansKv.Engine;

/// <summary>
/// The context of an engine call: the client's permissions, the rules of the front end it uses, its application, and
/// the arrival of its request.
/// </summary>
internal sealed record Caller(Grant Grant, FrontEndRules Rules)
{
    /// <summary>
    /// The application whose keys the call names, without their stored prefix; null for the ordinary keys.
    /// </summary>
    public string? Application { get; init; }

    /// <summary>The client's IP address; null if unknown.</summary>
    public IPAddress? Address { get; init; }

    /// <summary>See <see cref="ClientId.Instance"/>.</summary>
    public int Instance { get; init; }

    /// <summary>Whether the caller runs in the node's process; see <see cref="Demand.IsEmbedded"/>.</summary>
    public bool IsEmbedded { get; init; }

    /// <summary>The identity under which the call is counted when capacity is divided among clients.</summary>
    public ClientId Client => new(Address, Grant.Holder, Instance);

    /// <summary>
    /// The resources reserved for the request; null unless its front end has admitted the request as a whole.
    /// </summary>
    public Reservation? Reservation { get; init; }

    /// <summary>When the request reached this node, and its deadline.</summary>
    public Arrival Arrival { get; init; }

    /// <summary>The receipt of the command that the call is an attempt of; null without an idempotency key.</summary>
    public CommandReceipt? Command { get; init; }

    /// <summary>Whether the <see cref="AuditLog"/> has already recorded this request.</summary>
    internal bool IsAudited { get; init; }

    /// <summary>Checks that the caller has a role for the given keys.</summary>
    /// <param name="keys">A key, or the prefix of all keys that the call concerns; null to check only the role.</param>
    /// <returns>The refusal; null if the caller has the permission.</returns>
    public Refusal? Lacks(Role role, string? keys = null) =>
        new Need(role, keys, Application) is var need && Grant.Allows(need) ? null : new Refusal.Forbidden(need, Grant);

    /// <summary>Returns this caller with only the storage format's limits on keys and values.</summary>
    public Caller WithoutNodeLimits() => this with { Rules = Rules with { HasNodeLimits = false } };

    /// <summary>
    /// Returns an unrestricted caller in the same application, for keys that the engine chooses itself. Check this
    /// caller's own permission first.
    /// </summary>
    internal Caller Unrestricted() => new(Grant.Everything(Grant.Holder), FrontEndRules.Default)
    {
        Application = Application,
        Arrival = Arrival,
    };

    /// <summary>Reserves memory for a part of the response; returns false if the budget is exhausted.</summary>
    internal bool TryTake(long bytes) => Reservation?.TryTake(bytes) ?? true;

    /// <inheritdoc cref="Reservation.TryListAsync"/>
    internal Task<bool> TryListAsync(int keys, CancellationToken cancellation) =>
        Reservation?.TryListAsync(keys, cancellation) ?? Task.FromResult(true);
}
