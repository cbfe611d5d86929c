using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace OrleansKv.Cli.Clusters;

/// <summary>
/// Changes one value in the local cluster file, preserving other options and their comments. The file is replaced
/// atomically, because running nodes read it.
/// </summary>
internal static class ClusterFileEdit
{
    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true, NewLine = "\n" };

    /// <summary>Adds nodes to the cluster file, and assigns free ports to them.</summary>
    public static void Add(Home home, IEnumerable<string> names, Func<int, bool> isFree)
    {
        foreach (var name in names)
        {
            var address = HomeNodes.Further(home.Cluster(), name, isFree);
            ChangeNodes(
                home, nodes => nodes[name] = JsonSerializer.SerializeToNode(address, ClusterJson.Default.NodeAddress));
        }
    }

    public static void Remove(Home home, IEnumerable<string> names) => ChangeNodes(home, nodes =>
    {
        foreach (var name in names) nodes.Remove(name);
    });

    /// <summary>Replaces the first JSON string in the cluster file that equals the text, if there is one.</summary>
    public static void ReplaceText(Home home, string text, string replacement) => Replace(
        home, JsonSerializer.Serialize(replacement, ClusterJson.Default.String),
        (ref reader) => reader.TokenType == JsonTokenType.String && reader.ValueTextEquals(text));

    private static void ChangeNodes(Home home, Action<JsonObject> change)
    {
        var given = ClusterFile.Parse(home.ConfigurationPath).First(option => IsNodes(option.Key)).Value;
        var nodes = ShortNodes.InFull(given)!.AsObject();
        change(nodes);
        Replace(
            home, nodes.ToJsonString(Indented).Replace("\n", "\n  ", StringComparison.Ordinal),
            (ref reader) => reader is { TokenType: JsonTokenType.PropertyName, CurrentDepth: 1 }
                && IsNodes(reader.GetString()!) && reader.Read());
    }

    private static bool IsNodes(string option) => option.Equals("nodes", StringComparison.OrdinalIgnoreCase);

    /// <returns>True if the reader is at the start of the value to replace.</returns>
    private delegate bool Finder(ref Utf8JsonReader reader);

    private static void Replace(Home home, string json, Finder isAtValue)
    {
        var path = File.ResolveLinkTarget(home.ConfigurationPath, returnFinalTarget: true)?.FullName
            ?? home.ConfigurationPath;
        var content = Encoding.UTF8.GetBytes(UnicodeText.ReadFile(path));
        var reader = new Utf8JsonReader(
            content, new JsonReaderOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
        while (reader.Read())
        {
            if (!isAtValue(ref reader)) continue;
            var start = (int)reader.TokenStartIndex;
            reader.Skip();
            var end = (int)reader.BytesConsumed;
            Write(path, [.. content[..start], .. Encoding.UTF8.GetBytes(json), .. content[end..]]);
            return;
        }
    }

    private static void Write(string path, byte[] content)
    {
        var mode = OperatingSystem.IsWindows() ? default : File.GetUnixFileMode(path);
        DurableFile.WritePrivate(path, content);
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(path, mode);
    }
}
