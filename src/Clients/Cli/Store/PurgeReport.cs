using System.Text.Json;

namespace OrleansKv.Cli.Store;

/// <summary>
/// The totals of a history purge: how many keys were purged, and which nodes and applications were missed.
/// </summary>
internal sealed class PurgeReport
{
    private readonly SortedSet<string> _unreached = new(StringComparer.Ordinal);
    private string[] _applications = [];

    /// <summary>The number of keys whose earlier revisions were purged.</summary>
    public long Keys { get; private set; }

    public void Add(JsonElement step)
    {
        Keys += step.GetProperty("purged").GetInt32();
        _unreached.UnionWith(HistoryJson.ReadNames(step, "unreached"));
        _applications = HistoryJson.ReadNames(step, "skippedApplications");
    }

    public void WriteMembers(Utf8JsonWriter json)
    {
        json.WriteNumber("purged", Keys);
        HistoryJson.WriteNames(json, "unreached", _unreached);
        HistoryJson.WriteNames(json, "skippedApplications", _applications);
    }

    public void Warn(CommandContext context)
    {
        if (_unreached.Count > 0)
            Say($"The purge did not reach {string.Join(", ", _unreached)}. A node keeps the earlier revisions until it "
                + "is up, has room on its disk, and has caught up.");
        if (_applications.Length > 0)
            Say($"Applications were not purged. Add --application for: {string.Join(", ", _applications)}.");

        void Say(string warning) => Print.Warning(context.Terminal, warning, context.Json);
    }
}
