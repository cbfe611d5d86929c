namespace OrleansKv.Engine;

/// <summary>Lists, sets and ends the policies that say which keys keep a history.</summary>
/// <remarks>
/// A policy change takes about 1 s, or up to 6 s while a node does not respond, and is safe to retry. A change that
/// retains more history first trims the affected keys, so that hidden revisions do not reappear (rule R145).
/// </remarks>
internal static class HistoryPolicies
{
    /// <summary>
    /// Lists the policies on keys that the caller may read. A caller within an application gets only that
    /// application's; any other gets those of the ordinary keys and of all applications.
    /// </summary>
    public static async ValueTask<Result<IReadOnlyList<HistoryPolicy>>> ListPoliciesAsync(
        this StoreEngine engine, Caller caller, CancellationToken cancellation)
    {
        if (caller.Lacks(Role.Read) is { } refusal) return refusal;
        if (engine.Store.Histories is not { } store) return Array.Empty<HistoryPolicy>();
        if (await store.ReadPoliciesAsync(cancellation) is not { } table) return Histories.NoAnswer;
        return table.Policies
            .Where(policy => caller.Application is null || policy.Application == caller.Application)
            .Where(policy => Concerns(policy, caller.Grant)).ToArray();
    }

    /// <summary>Sets the policy of a prefix, among the keys of the caller's application if it has one.</summary>
    /// <returns>Committed once the policy covers every change that begins afterward.</returns>
    public static async ValueTask<Result<Outcome>> SetPolicyAsync(
        this StoreEngine engine, Caller caller, HistoryPolicy policy, CancellationToken cancellation)
    {
        if (RefusalOf(caller, policy.Prefix) is { } refusal) return refusal;
        if (policy.Problem is { } problem) return new Refusal.Invalid(problem);
        if (engine.Store.Histories is not { } store) return Histories.NotKept;
        var limits = $" count={policy.Count}" + (policy.Age is { } age ? $" age={age}" : "");
        var keys = AuditLog.Describe(caller, "prefix", policy.Prefix);
        engine.Audit.Record(caller, "keep the history of" + keys + limits);
        var stored = policy with { Application = caller.Application };
        var result = await store.EditPoliciesAsync(
            table => table.With(stored with { Since = engine.Time.GetUtcNow() }), cancellation, ClaimOf(caller));
        return result is Outcome.TooLong(var reason) ? new Refusal.Invalid(reason) : result;
    }

    /// <summary>
    /// Ends the policy of exactly this prefix. The histories that no other policy covers are then removed.
    /// </summary>
    /// <returns>
    /// Committed once the policy has ended; ConditionFailed if there was no such policy. Other failures are as for
    /// setting one.
    /// </returns>
    public static async ValueTask<Result<Outcome>> EndPolicyAsync(
        this StoreEngine engine, Caller caller, string prefix, CancellationToken cancellation)
    {
        if (RefusalOf(caller, prefix) is { } refusal) return refusal;
        if (engine.Store.Histories is not { } store) return Histories.NotKept;
        engine.Audit.Record(caller, "end the history of" + AuditLog.Describe(caller, "prefix", prefix));
        var existed = caller.Command?.Version is not null; // an earlier attempt has found the policy
        var result = await store.EditPoliciesAsync(Without, cancellation, ClaimOf(caller));
        return result is Outcome.Committed && !existed ? new Outcome.ConditionFailed(null) : result;

        PolicyTable Without(PolicyTable table)
        {
            if (table.Find(caller.Application, prefix) is not { } policy) return table;
            existed = true;
            return table.Without(policy);
        }
    }

    private static Func<long, Task<Outcome?>>? ClaimOf(Caller caller) =>
        caller.Command is { } command ? command.ClaimAsync : null;

    private static bool Concerns(HistoryPolicy policy, Grant grant) =>
        grant.Allows(new(Role.Read, policy.Prefix, policy.Application)) || grant.Prefixes.Any(granted =>
        {
            _ = Applications.TrySplit(granted, out var application, out var keys);
            return application == policy.Application && keys.StartsWith(policy.Prefix, StringComparison.Ordinal);
        });

    private static Refusal? RefusalOf(Caller caller, string prefix) =>
        caller.Lacks(Role.Admin, prefix) ?? StoreEngine.RefusalOfPrefix(caller, prefix);
}
