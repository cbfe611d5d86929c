namespace OrleansKv.Api.Tests.Support;

/// <summary>Histories that the test writes down, and policies in memory.</summary>
internal sealed class ScriptedHistories : IHistoryStore
{
    private PolicyTable _policies = PolicyTable.Empty;

    public SortedDictionary<string, KeyHistory> Keys { get; } = new(StringComparer.Ordinal);

    /// <summary>No majority answers.</summary>
    public bool IsDown { get; set; }

    /// <summary>How a change of the policies ends; null: it is committed.</summary>
    public Outcome? Edit { get; set; }

    /// <summary>A defect of the store.</summary>
    public Exception? Failure { get; set; }

    public Task<KeyHistory?> ReadAsync(Key key, CancellationToken cancellationToken) =>
        AnswerAsync(() => Keys.GetValueOrDefault(key.Text) ?? new([], HistoryCut.NoPolicy));

    public Task<HistoryPage?> ListAsync(ListQuery query, CancellationToken cancellationToken) => AnswerAsync(() =>
    {
        var rest = Keys.Where(one => one.Key.StartsWith(query.Prefix, StringComparison.Ordinal)
            && string.CompareOrdinal(one.Key, query.After) > 0).ToArray();
        return new HistoryPage(
            [.. rest.Take(query.Limit).Select(one => new ListedHistory(Key.From(one.Key), one.Value))],
            rest.Length > query.Limit ? rest[query.Limit - 1].Key : null);
    });

    public async Task<bool?> PurgeAsync(Key key, CancellationToken cancellationToken)
    {
        if (await ReadAsync(key, cancellationToken) is not { } history) return null;
        if (history.Revisions.Count < 2) return false;
        Keys[key.Text] = new([history.Revisions[0]], HistoryCut.Purge);
        return true;
    }

    public Task<PolicyTable?> ReadPoliciesAsync(CancellationToken cancellationToken) => AnswerAsync(() => _policies);

    public Task<Outcome> EditPoliciesAsync(
        Func<PolicyTable, PolicyTable?> edit, CancellationToken cancellationToken,
        Func<long, Task<Outcome?>>? claim = null)
    {
        if (Failure is { } failure) throw failure;
        if (Edit is null) _policies = edit(_policies)!;
        return Task.FromResult(Edit ?? new Outcome.Committed(1, false));
    }

    private Task<T?> AnswerAsync<T>(Func<T> answer) where T : class =>
        Failure is { } failure ? throw failure : Task.FromResult(IsDown ? null : answer());
}
