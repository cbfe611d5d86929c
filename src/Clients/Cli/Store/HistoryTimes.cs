namespace OrleansKv.Cli.Store;

/// <summary>Recognizes the times that a wrong clock has left in a history (rule R152).</summary>
internal static class HistoryTimes
{
    /// <param name="now">The time of the store.</param>
    public static bool IsAhead(DateTimeOffset? time, DateTimeOffset now) =>
        time > now.AddMilliseconds(Limits.ClockLeadMilliseconds);

    /// <summary>
    /// Checks whether a history's timestamps can tell what the key held at an instant. It examines the revisions from
    /// the newest back to the first one dated before that instant.
    /// </summary>
    /// <returns>Why one of them cannot be trusted; null if all are possible.</returns>
    public static string? WhyUnreliable(KeyHistory history, DateTimeOffset instant, DateTimeOffset now)
    {
        foreach (var (index, revision) in history.Revisions.Index())
        {
            if (revision.Time is not { } time) break;
            if (IsAhead(time, now))
                return $"Revision {revision.Revision} has a time in the future, {TimeArguments.Text(time)}.";
            // If two plausible times are out of order, either may be the wrong one.
            var earlier = history.Revisions.Skip(index + 1)
                .FirstOrDefault(old => old.Time > time && !IsAhead(old.Time, now));
            if (earlier is not null)
                return $"Revision {revision.Revision} has an earlier time than revision {earlier.Revision}.";
            if (time < instant) break;
        }
        return null;
    }
}
