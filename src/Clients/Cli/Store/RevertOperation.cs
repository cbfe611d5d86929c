using OrleansKv.Cli.Http;
using Fate = OrleansKv.Client.RevertFate;

namespace OrleansKv.Cli.Store;

/// <summary>
/// 'revert': reads the history of a key, and writes an earlier state on the condition that the key is still as it was
/// read. It keeps no progress, because a second run with the same revision or time finds what is left to do.
/// </summary>
internal sealed class RevertOperation(CommandContext context, ServerChoice servers, StoreCommand.Revert command)
{
    /// <summary>
    /// The number of keys that are reverted concurrently, which bounds the memory for their histories.
    /// </summary>
    private const int Together = 32;

    private readonly HistoryCalls _calls = new(context.Client, servers);
    private readonly Dictionary<Fate, long> _counts = Enum.GetValues<Fate>().ToDictionary(fate => fate, _ => 0L);
    private IReadOnlyList<HistoryPolicy> _policies = [];

    /// <summary>The time of the store when the command began.</summary>
    private DateTimeOffset _began;
    private long _beganTimestamp;

    private DateTimeOffset Now => _began + context.Terminal.Time.GetElapsedTime(_beganTimestamp);

    private DateTimeOffset? Before => command.Before?.SeenAt(_began);

    public async Task RunAsync(CancellationToken cancellation)
    {
        _began = await new StoreClock(context.Client, servers, context.Terminal.Time).NowAsync(cancellation);
        _beganTimestamp = context.Terminal.Time.GetTimestamp();
        if (Before > _began + TimeSpan.FromMinutes(1))
            throw CliException.Usage($"--before is in the future: it is now {TimeArguments.Text(_began)}.");
        if (command.To is null)
        {
            var all = await _calls.PoliciesAsync(cancellation);
            _policies = [.. all.Where(policy => policy.Application == context.Client.Access.Application)];
        }
        await (command.IsPrefix ? RevertPrefixAsync(cancellation) : RevertKeyAsync(cancellation));
    }

    private static string Word(Fate fate) => $"{fate}".ToLowerInvariant();

    private async Task RevertKeyAsync(CancellationToken cancellation)
    {
        var key = KeyArgument.Parse(command.Text);
        var history = await _calls.ReadAsync(key, cancellation);
        if (history.Revisions.Count == 0) throw HistoryOperations.NoHistory(key.Text);
        Outcome outcome;
        try
        {
            outcome = await RevertAsync(key, history, cancellation);
        }
        catch (CliException e) when (e.Code == ExitCode.Unknown && command is { To: null, Before: null })
        {
            throw new CliException(
                e.Code, $"{e.Message} Check 'kv history' first: a second revert would undo this one.");
        }
        if (outcome.Fate >= Fate.Unknown)
            throw new CliException(
                outcome.Fate switch
                {
                    Fate.Unknown => ExitCode.NotFound,
                    Fate.Refused => ExitCode.Usage,
                    _ => ExitCode.ConditionFailed,
                },
                $"'{key}' was not reverted. {outcome.Why}");
        if (context.Json) Show(outcome);
        else context.Out.WriteLine(Sentence(outcome));
    }

    private async Task RevertPrefixAsync(CancellationToken cancellation)
    {
        const string Again = "Run the command again, with --before";
        var before = TimeArguments.Text(Before!.Value);
        var traceless = PolicyCoverage.Of(command.Text, _policies, Before.Value, Now, isPrefix: true).Traceless;
        try
        {
            await foreach (var page in _calls.PagesAsync(command.Text, cancellation))
                foreach (var keys in page.Where(IsIncluded).Chunk(Together))
                    await RevertAllAsync(keys, cancellation);
        }
        catch (OperationCanceledException)
        {
            throw new CliException(ExitCode.Interrupted, $"Interrupted. {Again} {before}, for the rest.");
        }
        catch (CliException e) when (e.Code is ExitCode.Unavailable or ExitCode.Unknown)
        {
            throw new CliException(e.Code, $"{e.Message} {Again} {before}, for the rest.");
        }
        if (_counts.Values.Sum() == 0 && traceless is null)
            throw new CliException(
                ExitCode.NotFound,
                Prefix.Advice(command.Text) ?? $"No key and no history begins with '{command.Text}'.");
        if (_counts.Values.Sum() > 0) Report();
        var left = _counts.Where(count => count.Key >= Fate.Unknown).Sum(count => count.Value);
        var problems = new List<string>();
        if (left > 0 && !command.IsDryRun) problems.Add($"{Print.Count(left, "key")} could not be reverted.");
        if (traceless is not null)
            problems.Add($"Keys that were deleted under this prefix may have been missed. {traceless}");
        if (problems.Count > 0) throw new CliException(ExitCode.ConditionFailed, string.Join(' ', problems));
    }

    /// <summary>
    /// Whether a prefix revert covers this key. Sequence counters (heads) are skipped unless the prefix names them,
    /// because a reverted counter would issue its positions again.
    /// </summary>
    private bool IsIncluded(ListedHistory listed) =>
        SequenceKeys.PrefixOfHead(listed.Key.Text) is null || SequenceKeys.PrefixOfHead(command.Text) is not null;

    /// <summary>Reverts keys concurrently, and prints those that completed even if another one fails.</summary>
    private async Task RevertAllAsync(ListedHistory[] keys, CancellationToken cancellation)
    {
        Task<Outcome>[] reverts = [.. keys.Select(listed => RevertListedAsync(listed, cancellation))];
        try
        {
            await Task.WhenAll(reverts);
        }
        finally
        {
            foreach (var revert in reverts.Where(task => task.IsCompletedSuccessfully))
            {
                var outcome = await revert;
                _counts[outcome.Fate]++;
                if (outcome.Fate != Fate.Same) Show(outcome);
            }
        }
    }

    /// <summary>
    /// Reverts one key of a listing. The listed history lacks values, so the full history is read, but only if the key
    /// may need a write.
    /// </summary>
    private async Task<Outcome> RevertListedAsync(ListedHistory listed, CancellationToken cancellation)
    {
        var (key, history) = listed;
        switch (TargetOf(key, history))
        {
            case RevertTarget.Unknown(var why):
                return new(key, Fate.Unknown) { Why = why };
            case RevertTarget.Kept(var kept) when kept.Revision == history.Revisions[0].Revision:
                return new(key, Fate.Same);
            default:
                history = await _calls.ReadAsync(key, cancellation);
                return history.Revisions.Count == 0
                    ? new(key, Fate.Unknown) { Why = "Its history has just been removed." }
                    : await RevertAsync(key, history, cancellation);
        }
    }

    private RevertTarget TargetOf(Key key, KeyHistory history) => command switch
    {
        { Before: { } time } => RevertTarget.Before(time.SeenAt(_began), history, CoverageOf(key.Text), Now),
        { To: { } revision } => new RevertTarget.Kept(HistoryOperations.Find(key.Text, history, revision)),
        _ => RevertTarget.BeforeLast(history, _policies.Any(policy => PolicyCoverage.Covers(policy, key.Text))),
    };

    private PolicyCoverage CoverageOf(string keys) => PolicyCoverage.Of(keys, _policies, Before!.Value, Now);

    private async Task<Outcome> RevertAsync(Key key, KeyHistory history, CancellationToken cancellation)
    {
        var (current, target) = (history.Revisions[0], TargetOf(key, history));
        if (target is RevertTarget.Unknown(var why)) return new(key, Fate.Unknown) { Why = why };
        var old = (target as RevertTarget.Kept)?.Revision;
        var outcome = Compare(key, current, old);
        return outcome.Fate >= Fate.Same || command.IsDryRun
            ? outcome
            : await WriteAsync(outcome, current, old, cancellation);
    }

    /// <param name="old">The revision to go back to; null if the key did not exist then.</param>
    private Outcome Compare(Key key, KeyRevision current, KeyRevision? old)
    {
        var (fate, why) = Reverts.Compare(key, current, old, Now);
        if (fate == Fate.Expired)
        {
            if (command.IsPrefix && current.Value is null) return new(key, Fate.Same);
            why += $" To store its value again, read it with 'kv get --revision {old!.Revision}'.";
        }
        return new(key, fate) { To = old?.Revision, Why = why };
    }

    private async Task<Outcome> WriteAsync(
        Outcome planned, KeyRevision current, KeyRevision? old, CancellationToken cancellation)
    {
        if (Reverts.IsAmbiguous(old?.Value))
        {
            var stored = await SendAsync(HistoryRequests.Get(planned.Key, old!.Revision, raw: true), cancellation);
            if (!stored.Succeeded) return Failed(stored);
            old = old with { Value = new(stored.Body, Value.Json) };
        }
        var request = KeyRequests.Change(Reverts.Change(planned.Key, current, old).Prepare());
        var reply = await SendAsync(request, cancellation);
        return reply.Succeeded ? planned with { Revision = reply.Revision } : Failed(reply);

        Outcome Failed(KvReply refusal) => refusal.Status switch
        {
            404 or 410 or 412 => planned with { Fate = Fate.Conflict, Why = "It was changed in the meantime." },
            400 or 403 or 413 or 415 => planned with { Fate = Fate.Refused, Why = $"{refusal}" },
            _ => throw StoreClient.FailureOf(refusal),
        };
    }

    private Task<KvReply> SendAsync(KvRequest request, CancellationToken cancellation) =>
        context.Client.SendAsync(servers, request, cancellation);

    private string Sentence(Outcome outcome)
    {
        var state = outcome.To is { } to ? $"as at revision {to}" : "as before it was created";
        if (outcome.Fate == Fate.Same) return $"unchanged: it is already {state}";
        return $"{(command.IsDryRun ? "would be " : "")}{Word(outcome.Fate)} {state}"
            + (outcome.Revision is { } revision ? $", now revision {revision}" : "");
    }

    private void Show(Outcome outcome)
    {
        if (context.Json)
            Print.Json(context.Out, json =>
            {
                json.WriteString("key", outcome.Key.Text);
                json.WriteString("state", Word(outcome.Fate));
                if (outcome.To is { } to) json.WriteNumber("to", to);
                if (outcome.Revision is { } revision) json.WriteNumber("revision", revision);
                if (outcome.Why is { } why) json.WriteString("detail", why);
            });
        else
            context.Out.WriteLine(
                Print.Visible($"{Word(outcome.Fate),-8} {outcome.Key}{(outcome.Why is { } why ? $": {why}" : "")}"));
    }

    private void Report()
    {
        if (context.Json)
        {
            Print.Json(context.Out, json =>
            {
                foreach (var (fate, count) in _counts) json.WriteNumber(Word(fate), count);
            });
            return;
        }
        var counts = _counts.Where(count => count.Value > 0).Select(count => $"{count.Value:N0} {Word(count.Key)}");
        var next = $" Nothing was written. To revert, use --before {TimeArguments.Text(Before!.Value)}.";
        context.Terminal.Error.WriteLine($"{string.Join(", ", counts)}.{(command.IsDryRun ? next : "")}");
    }

    private sealed record Outcome(Key Key, Fate Fate)
    {
        /// <summary>The revision that the key goes back to; null: the time before it was created.</summary>
        public long? To { get; init; }

        /// <summary>The revision that the revert has written.</summary>
        public long? Revision { get; init; }

        public string? Why { get; init; }
    }
}
