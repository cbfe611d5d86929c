using OrleansKv.Cli.Http;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Diagnosis;

/// <summary>Finds recent jumps of the store's clock, and histories with timestamps in the future.</summary>
internal sealed class ClockChecks(StoreClient store, ServerChoice servers, Terminal terminal)
{
    /// <summary>The most keys that one finding names.</summary>
    private const int NamedKeys = 20;

    /// <summary>How long after a clock jump it is still reported. Later it appears only in the log.</summary>
    private static readonly TimeSpan StepNotice = TimeSpan.FromHours(1);

    /// <summary>The time limit for searching histories, since policies may cover millions of keys.</summary>
    private static readonly TimeSpan SearchTime = TimeSpan.FromSeconds(10);

    private readonly StoreClock _clock = new(store, servers, terminal.Time);
    private readonly long _began = terminal.Time.GetTimestamp();

    /// <returns>A warning about a recent clock jump that the node saw; null if there was none.</returns>
    public static Finding? StepAt(ClusterStatus node)
    {
        if (node.TimeStep is not { } step || step.AgoSeconds > StepNotice.TotalSeconds) return null;
        var direction = step.Seconds > 0 ? "forward" : "back";
        var effect = step.Seconds > 0 ? "early" : "late";
        return new(
            $"The time of the store stepped {Math.Abs(step.Seconds):N0} s {direction}, {step.AgoSeconds:N0} s ago.",
            $"Keys and leases from before the step expire that much {effect}: see Clocks in docs/troubleshooting.md. "
            + "This warning ends an hour after the step.");
    }

    public async Task<List<Finding>> FindAsync(CancellationToken cancellation)
    {
        var findings = new List<Finding>();
        try
        {
            var policies = await new HistoryCalls(store, servers).PoliciesAsync(cancellation);
            foreach (var policy in policies)
            {
                if (HistoryTimes.IsAhead(policy.Since, await _clock.NowAsync(cancellation)))
                    findings.Add(new(
                        $"The history policy of {NameOf(policy)} was set at a time in the future.",
                        "Set it again with 'kv history keep'. Until then, a revert deletes no key that is new."));
                if (policies.Any(other => IsWithin(policy, other))) continue;
                if (await SearchAsync(policy, cancellation) is { } finding) findings.Add(finding);
            }
        }
        catch (CliException e)
        {
            // A refusal is not a finding: the token may allow reading the status, but not the histories.
            if (e.Code != ExitCode.Usage) findings.Add(new($"The histories were not checked. {e.Message}", null));
        }
        return findings;
    }

    private static bool IsWithin(HistoryPolicy policy, HistoryPolicy wider) =>
        wider != policy && wider.Application == policy.Application && PolicyCoverage.Covers(wider, policy.Prefix);

    private static string NameOf(HistoryPolicy policy) =>
        Print.Visible($"'{policy.Prefix}*'") + (policy.Application is { } name ? $" in the application {name}" : "");

    /// <summary>
    /// Whether a history has a timestamp in the future, and earlier revisions to purge. A purge always keeps the
    /// current revision.
    /// </summary>
    private static bool NeedsPurge(KeyHistory history, DateTimeOffset now) =>
        history.Revisions.Count > 1 && history.Revisions.Any(revision => HistoryTimes.IsAhead(revision.Time, now));

    /// <returns>Null if no history of the policy needs a purge.</returns>
    private async Task<Finding?> SearchAsync(HistoryPolicy policy, CancellationToken cancellation)
    {
        using var application = policy.Application is { } name ? store.For(name) : null;
        var calls = new HistoryCalls(application ?? store, servers);
        var found = new List<Key>();
        await foreach (var page in calls.PagesAsync(policy.Prefix, cancellation))
        {
            var now = await _clock.NowAsync(cancellation);
            found.AddRange(page.Where(listed => NeedsPurge(listed.History, now)).Select(listed => listed.Key));
            if (terminal.Time.GetElapsedTime(_began) < SearchTime) continue;
            terminal.Error.WriteLine($"note: Only the first histories of {NameOf(policy)} were checked.");
            break;
        }
        if (found.Count == 0) return null;
        var keys = Print.Visible(string.Join(", ", found.Take(NamedKeys).Select(key => $"'{key}'")));
        var more = found.Count > NamedKeys ? $", and {found.Count - NamedKeys:N0} more" : "";
        return new(
            $"Histories of {NameOf(policy)} have times in the future: {keys}{more}.",
            "A clock was wrong. Their earlier values may outlive the policy's age, and 'kv revert --before' may skip "
            + "them. Remove those values with 'kv history purge'.");
    }
}
