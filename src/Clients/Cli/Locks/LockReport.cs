using System.Globalization;
using System.Text.Json;
using OrleansKv.Cli.Http;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Locks;

/// <summary>Shows who holds locks and leads elections.</summary>
internal sealed class LockReport(Terminal terminal, IKeyValueClient client, bool json)
{
    private const string None = "-";

    /// <param name="holder">Null if the lock is free.</param>
    public static void PrintJson(
        Terminal terminal, string name, LockHolder? holder, Action<Utf8JsonWriter>? more = null) =>
        Print.Json(terminal.Out, w =>
        {
            w.WriteString("name", name);
            w.WriteString("value", holder?.Value);
            if (holder is null) w.WriteNull("token");
            else w.WriteNumber("token", holder.Token);
            more?.Invoke(w);
        });

    public async Task<int> LeaderAsync(string name, bool follows, CancellationToken cancellation)
    {
        // Read the leader even before a watch, which would wait silently if the cluster is unreachable.
        var leader = await client.GetLeaderAsync(name, cancellation);
        if (follows)
            await foreach (var next in client.WatchLeaderAsync(name, cancellation)) Show(name, next);
        else
            Show(name, leader ?? throw new CliException(ExitCode.NotFound, $"The election '{name}' has no leader."));
        return ExitCode.Ok;
    }

    public async Task<int> ListAsync(string prefix, StoreClock clock, CancellationToken cancellation)
    {
        var locks = new SortedDictionary<string, (KeyEntry? Held, int Waiters)>(StringComparer.Ordinal);
        await foreach (var entry in client.ListAsync(LockKeys.Prefix + prefix, values: true, cancellation))
        {
            if (LockKeys.Containing(entry.Key) is not { } keys
                || !keys.Name.StartsWith(prefix, StringComparison.Ordinal))
                continue;
            var (held, waiters) = locks.GetValueOrDefault(keys.Name);
            if (entry.Key == keys.Holder) locks[keys.Name] = (entry, waiters);
            else if (keys.IsWaiterKey(entry.Key)) locks[keys.Name] = (held, waiters + 1);
        }
        List<string[]> rows = [["NAME", "TOKEN", "TTL", "WAITERS", "HOLDER"]];
        foreach (var (name, (held, waiters)) in locks)
        {
            var record = held is null ? null : LockRecord.Read(held.Value!);
            var holder = record is null ? null : new LockHolder(record.Value, record.TokenAt(held!.Revision));
            var shown = terminal.OutputIsTerminal ? Print.Name(name) : Print.Visible(name);
            if (json) PrintJson(terminal, name, holder, w =>
            {
                if (held?.ExpiresAt is { } at) w.WriteString("expiresAt", at.UtcDateTime);
                w.WriteNumber("waiters", waiters);
            });
            else rows.Add([
                shown, holder is null ? None : $"{holder.Token}",
                Text(await clock.UntilAsync(held?.ExpiresAt, cancellation)), $"{waiters}",
                Print.Visible(holder?.Value ?? None)]);
        }
        if (rows.Count > 1) TextTable.Write(terminal.Out, rows);
        if (locks.Count == 0 && Prefix.Advice(prefix, "lock") is { } advice) terminal.Error.WriteLine(advice);
        return ExitCode.Ok;
    }

    private void Show(string name, LockHolder? leader)
    {
        if (json) PrintJson(terminal, name, leader);
        else terminal.Out.WriteLine(leader is null ? "(no leader)" : Print.Visible(leader.Value));
    }

    private static string Text(TimeSpan? left) => left is { } span
        ? Math.Max(0, span.TotalSeconds).ToString("0.0", CultureInfo.InvariantCulture)
        : None;
}
