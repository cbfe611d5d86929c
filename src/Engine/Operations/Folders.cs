namespace OrleansKv.Engine;

/// <summary>
/// Folder listings and range deletes, run as steps of a <see cref="FolderWalk"/>. Each step is short, and any node can
/// continue from its cursor.
/// </summary>
internal static class Folders
{
    /// <summary>The time limit for one page: short, so that clients can show progress and do not time out.</summary>
    private static readonly TimeSpan PageTime = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// The time after which a step starts no more deletes, on a slow cluster. The next step lists the rest again.
    /// </summary>
    private static readonly TimeSpan DeleteTime = TimeSpan.FromSeconds(1);

    /// <inheritdoc cref="FolderWalk.ReadAsync" path="/summary"/>
    public static async Task<Result<(IReadOnlyList<FolderEntry> Entries, string? Cursor)>> ReadFolderAsync(
        this StoreEngine engine, Caller caller, FolderQuery query, string? cursor, int limit,
        CancellationToken cancellation) =>
        RefusalOf(query.Problem, cursor)
        ?? await ResultOfAsync(new Walk(engine, caller).ReadAsync(query, cursor, limit, cancellation));

    /// <inheritdoc cref="FolderWalk.DeleteAsync"/>
    public static async Task<Result<(int Deleted, string? Cursor, WriteResult? Failure)>> DeleteRangeAsync(
        this StoreEngine engine, Caller caller, KeyRange range, string? cursor, CancellationToken cancellation)
    {
        if ((RefusalOf(FolderWalk.ProblemOfDelete(range), cursor) ?? caller.Lacks(Role.Write, range.Prefix)) is { } no)
            return no;
        engine.Audit.RecordDelete(caller, range, hasCursor: !string.IsNullOrEmpty(cursor));
        // Another interface may have stored longer keys than this one accepts.
        var walk = new Walk(engine, caller with { Rules = caller.Rules with { HasNodeLimits = false } });
        return await ResultOfAsync(walk.DeleteAsync(range, cursor, cancellation));
    }

    private static Refusal.Invalid? RefusalOf(string? problem, string? cursor) => problem is not null ? new(problem)
        : FolderCursor.Parse(cursor) is null ? new("The cursor is not valid: send the one from the previous answer.")
        : null;

    private static async Task<Result<T>> ResultOfAsync<T>(Task<T> step)
    {
        try
        {
            return await step;
        }
        catch (NoPageException e)
        {
            return e.Refusal;
        }
    }

    private sealed class NoPageException(Refusal refusal) : KeyValueException(refusal.Message)
    {
        public Refusal Refusal => refusal;
    }

    private sealed class Walk(StoreEngine engine, Caller caller) : FolderWalk
    {
        private readonly long _began = engine.Time.GetTimestamp();

        /// <summary>The revisions of the listed keys. Kept only for an attempt of a command.</summary>
        private readonly Dictionary<string, long> _listed = [];

        protected override bool HasTime => engine.Time.GetElapsedTime(_began) < PageTime;

        protected override async Task<(FolderEntry[] Keys, string? Next)> ListAsync(
            ListQuery query, bool sizes, CancellationToken cancellation)
        {
            if (sizes && engine.Store.Histories is not null) return await MeasureAsync(query, cancellation);
            var listed = await engine.ListAsync(caller, query, cancellation);
            if (listed is not { Refusal: null, Value: (var keys, var next, null) })
                throw new NoPageException(listed.Refusal ?? new Refusal.Unavailable(listed.Value.Error!));
            if (caller.Command is not null)
                foreach (var (key, entry) in keys) _listed[key.Text] = entry.Revision;
            return ([.. keys.Select(key => FolderEntry.OfKey(key.Key.Text, sizes ? key.Entry.Value : null))], next);
        }

        protected override async Task<WriteResult[]> SendDeletesAsync(string[] keys, CancellationToken cancellation)
        {
            var results = await DeleteAsync(keys, atListed: caller.Command is not null, cancellation);

            // A key that has changed since the listing must be deleted too, unless another attempt has been answered.
            int[] changed =
                [.. Enumerable.Range(0, keys.Length).Where(i => results[i] is Outcome.ConditionFailed(> 0))];
            if (changed is not [])
            {
                var again = await DeleteAsync([.. changed.Select(i => keys[i])], atListed: false, cancellation);
                foreach (var (i, result) in changed.Zip(again)) results[i] = result;
            }
            return Array.ConvertAll(results, result => result.ToResult());
        }

        /// <summary>
        /// Deletes keys, unless another attempt of the command has been answered (rule R183). Its client may then have
        /// written them again. If it does so after this check, the keys no longer have their listed revisions.
        /// </summary>
        private async Task<Outcome[]> DeleteAsync(string[] keys, bool atListed, CancellationToken cancellation)
        {
            if (caller.Command is { } command && (!await command.RefreshAsync() || command.Answer is not null))
                return Array.ConvertAll(keys, _ => CommandReceipt.Unreadable);
            KeyOperation[] deletes =
            [
                .. keys.Select(key => new KeyOperation(
                    Key.Existing(key), atListed ? Change.Delete(default, _listed[key]) : Change.Delete(default))),
            ];
            var run = new BatchRun(engine, caller, _ => 0) { Within = DeleteTime };
            var results = await run.RunAsync(deletes, cancellation);
            return [.. results.Select(one => one.Written ?? new Outcome.NotApplied(one.Refusal!.Message))];
        }

        private async Task<(FolderEntry[] Keys, string? Next)> MeasureAsync(
            ListQuery query, CancellationToken cancellation)
        {
            var listed = await engine.ListHistoriesAsync(caller, query, cancellation);
            if (listed.Refusal is { } refusal) throw new NoPageException(refusal);
            var (keys, next) = listed.Value;
            return ([.. keys.Select(key => FolderEntry.OfKey(key.Key.Text, key.History))], next);
        }
    }
}
