using System.Globalization;
using OrleansKv.Backups;

namespace OrleansKv.Cli.Backups;

/// <summary>Reads a whole backup before anything is restored from it, and says what it holds.</summary>
internal static class Verification
{
    /// <returns>How many of its entries have expired by now.</returns>
    /// <exception cref="CliException">The file is damaged.</exception>
    public static long Verify(BackupReader reader, DateTimeOffset now, CancellationToken cancellation)
    {
        var (expired, limit) = (0L, now.ToUnixTimeMilliseconds());
        foreach (var entry in reader.Entries())
        {
            cancellation.ThrowIfCancellationRequested();
            if (entry.ExpiresAt != 0 && entry.ExpiresAt <= limit) expired++;
        }
        return expired;
    }

    public static void Report(Terminal terminal, BackupHeader header, long expired, bool json)
    {
        if (json)
        {
            Print.Json(terminal.Out, writer =>
            {
                writer.WriteNumber("format", header.Version);
                writer.WriteString("clusterId", header.ClusterId.ToString("N"));
                writer.WriteString("started", header.Started.UtcDateTime);
                writer.WriteString("ended", header.Ended.UtcDateTime);
                writer.WriteNumber("keys", header.Totals.Keys);
                writer.WriteNumber("expired", expired);
                writer.WriteNumber("highestRevision", header.Totals.HighestRevision);
            });
            return;
        }
        terminal.Out.WriteLine("The file is intact.");
        terminal.Out.WriteLine($"format            {header.Version}");
        terminal.Out.WriteLine($"cluster           {header.ClusterId:N}");
        terminal.Out.WriteLine($"started           {Time(header.Started)}");
        terminal.Out.WriteLine($"ended             {Time(header.Ended)}");
        terminal.Out.WriteLine($"keys              {header.Totals.Keys:N0}");
        terminal.Out.WriteLine($"expired by now    {expired:N0}");
        terminal.Out.WriteLine($"highest revision  {header.Totals.HighestRevision:N0}");
    }

    private static string Time(DateTimeOffset at) =>
        at.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
