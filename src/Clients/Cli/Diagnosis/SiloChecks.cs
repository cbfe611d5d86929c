using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace OrleansKv.Cli.Diagnosis;

/// <summary>Shows what the silos of an application have reported: lost states, and mistakes in their setup.</summary>
internal static class SiloChecks
{
    public static async Task<List<Finding>> FindAsync(ExaminedKeys keys)
    {
        var (findings, warnings) = (new List<Finding>(), new List<SiloNotice>());
        await foreach (var entry in keys.Below(SiloNotice.Prefix))
        {
            if (Read(entry.Value!) is not { Silo: not null, Problem: not null } notice) continue;
            if (!entry.Key.StartsWith(SiloNotice.Losses, StringComparison.Ordinal)) warnings.Add(notice);
            else if (notice.Lease is not { } lease || !await keys.Below(lease, values: false).AnyAsync())
                findings.Add(new(
                    $"The silo {notice.Silo} of {keys.Application}: {notice.Problem}",
                    $"{notice.Advice} To dismiss this report, run: kv del --application {keys.Application} "
                    + ShellWord(entry.Key)));
        }
        findings.AddRange(warnings.GroupBy(notice => (notice.Problem, notice.Advice)).Select(same => new Finding(
            (same.Count() == 1 ? $"The silo {same.First().Silo}" : $"{same.Count()} silos")
            + $" of {keys.Application}: {same.Key.Problem}",
            same.Key.Advice)));
        return findings;
    }

    /// <summary>Quotes a key as one word of a shell command, without printing its control characters.</summary>
    private static string ShellWord(string key)
    {
        var word = new StringBuilder("'");
        foreach (var c in key)
        {
            if (c == '\'') word.Append(@"'\''");
            else if (char.IsControl(c)) word.Append(CultureInfo.InvariantCulture, $@"'$'\u{(int)c:x4}''");
            else word.Append(c);
        }
        return word.Append('\'').ToString();
    }

    private static SiloNotice? Read(Value value)
    {
        try
        {
            return JsonSerializer.Deserialize(value.Bytes.Span, NoticeJson.Default.SiloNotice);
        }
        catch (JsonException)
        {
            return null; // an application without Orleans may use these keys for something else
        }
    }
}

[JsonSerializable(typeof(SiloNotice))]
internal sealed partial class NoticeJson : JsonSerializerContext;
