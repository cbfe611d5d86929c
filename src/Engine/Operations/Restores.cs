namespace OrleansKv.Engine;

/// <summary>
/// Begins and ends restores (rule R176), and checks that a client has reached the data that it expects (rule R177).
/// <see cref="RestoreRun"/> stores the entries in between.
/// </summary>
internal static class Restores
{
    private static readonly Refusal NoAnswer = new Refusal.Unavailable("No majority of the replicas answered in time.");

    /// <summary>Reads the unfinished restores and the data ids: all, or those of the caller's application.</summary>
    public static async ValueTask<Result<RestoreState>> ReadRestoresAsync(
        this StoreEngine engine, Caller caller, CancellationToken cancellation)
    {
        if (caller.Lacks(Role.Read, "") is { } refusal) return refusal;
        if (await engine.RestoreStateAsync(cancellation) is not { } state) return NoAnswer;
        if (caller.Application is not { } name) return state;
        return RestoreState.Empty with
        {
            DataIds = [.. DataId.Of(name, state.DataIds)],
            Unfinished =
            [
                .. state.Unfinished.Where(one => one.Application == name || one.Blocked.Contains(name))
                    .Select(one => Within(name, one)),
            ],
        };
    }

    /// <summary>Begins a restore of the caller's application, or of the whole store.</summary>
    /// <returns>Committed once no node begins a client's write of the blocked keys.</returns>
    public static async ValueTask<Result<Outcome>> BeginRestoreAsync(
        this StoreEngine engine, Caller caller, UnfinishedRestore restore, CancellationToken cancellation)
    {
        if (restore.Floor is < 0 or > Limits.RevisionFloor || restore.DataIds.Any(id => id is null)
            || !restore.Blocked.Where(name => name != "").Concat(restore.LeftOut).All(Applications.IsName))
            return new Refusal.Invalid("The floor, a data id or the name of an application is not valid.");
        restore = restore with { Application = caller.Application };
        if (caller.Application is { } name) restore = Within(name, restore);
        return await engine.EditAsync(caller, "begin a restore", state => state.Begin(restore), cancellation);
    }

    /// <summary>Finishes or abandons a restore.</summary>
    /// <returns>Committed once all nodes accept writes again.</returns>
    public static ValueTask<Result<Outcome>> EndRestoreAsync(
        this StoreEngine engine, Caller caller, Guid id, bool isFinished, CancellationToken cancellation) =>
        engine.EditAsync(
            caller, isFinished ? "finish a restore" : "abandon a restore",
            state => state.End(id, caller.Application, isFinished), cancellation);

    /// <summary>
    /// Checks that a restore may still create keys. After its end, a late part could revive a key that a client has
    /// deleted, or take the place of a value from the next restore.
    /// </summary>
    /// <returns>The refusal; null if the restore is unfinished.</returns>
    public static async ValueTask<Refusal?> CheckUnfinishedAsync(
        this StoreEngine engine, Guid id, CancellationToken cancellation)
    {
        if (await engine.RestoreStateAsync(cancellation) is not { } state) return NoAnswer;
        return state.Unfinished.Any(one => one.Id == id) ? null : new Refusal.RestoreConflict(state.WhyNotRunning(id));
    }

    /// <summary>The id that a new client should send with its requests; null until the node knows a cluster.</summary>
    public static Guid? PreferredDataId(this StoreEngine engine, string? application) =>
        engine.Store.Restores is { ClusterId: { } own } store ? store.Known.PreferredId(application) ?? own : null;

    /// <summary>
    /// Checks that the cluster has the data that a client has used before. An id is never withdrawn, so only a refusal
    /// needs the current state.
    /// </summary>
    /// <returns>The refusal; null if the client may continue.</returns>
    public static ValueTask<Refusal?> CheckDataIdAsync(this StoreEngine engine, Guid expected, string? application)
    {
        if (engine.Store.Restores is not { } store) return default;
        if (store.ClusterId is not { } own)
            return new(new Refusal.Unavailable("This node does not belong to a cluster yet."));
        return expected == own || store.Known.Accepts(expected, application) ? default : ReadAsync();

        async ValueTask<Refusal?> ReadAsync()
        {
            if (await store.ReadAsync(CancellationToken.None) is not { } state) return NoAnswer;
            return state.Accepts(expected, application) ? null : new Refusal.DifferentCluster(expected, own);
        }
    }

    /// <summary>Returns a restore without what concerns other keys than those of one application.</summary>
    private static UnfinishedRestore Within(string application, UnfinishedRestore restore) => restore with
    {
        Blocked = [.. restore.Blocked.Where(name => name == application)],
        LeftOut = [],
        DataIds = [.. DataId.Of(application, restore.DataIds)],
    };

    private static async ValueTask<Result<Outcome>> EditAsync(
        this StoreEngine engine, Caller caller, string action,
        Func<RestoreState, (RestoreState State, string? Refusal)> edit, CancellationToken cancellation)
    {
        if (caller.Lacks(Role.Admin, "") is { } forbidden) return forbidden;
        if (engine.Store.Restores is not { } store) return new Refusal.Invalid("This store cannot be restored.");
        engine.Audit.Record(caller, action);
        string? refusal = null;
        var result = await store.EditAsync(Apply, cancellation);
        return result is Outcome.Committed && refusal is not null ? new Refusal.RestoreConflict(refusal) : result;

        RestoreState Apply(RestoreState state)
        {
            (var edited, refusal) = edit(state);
            return edited;
        }
    }
}
