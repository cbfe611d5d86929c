using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace OrleansKv.Storage.Tests;

/// <summary>What a crash keeps of the files.</summary>
public enum Survives
{
    /// <summary>Everything that was written, as after "kill -9".</summary>
    Everything,

    /// <summary>All names, and of each file what was synced.</summary>
    SyncedBytes,

    /// <summary>Of files and folders alike, only what was synced.</summary>
    SyncedBytesAndNames,
}

/// <summary>
/// Replays the system calls that strace has recorded for one folder, and writes what a crash would leave after each.
/// </summary>
internal sealed partial class TracedDisk(string root)
{
    /// <summary>The options that make strace print whole successful calls, with paths and bytes in hex.</summary>
    public static readonly string[] Options =
    [
        "-f", "--seccomp-bpf", "-qq", "-z", "-y", "-xx", "-s", "10000000", "-e", "signal=none", "-e",
        "trace=/^(open|mkdir|unlink|link|rename)(at2?)?$,/^(rmdir|write|pwrite64|ftruncate|fsync|fdatasync)$",
    ];

    private readonly Inode _root = new(isFolder: true);
    private readonly Dictionary<int, (Inode File, long Position)> _open = [];

    /// <summary>The last number that the process has printed after "acknowledged ".</summary>
    public long Acknowledged { get; private set; } = -1;

    /// <returns>A description of the call if it has changed the files or acknowledged something, else null.</returns>
    public string? Apply(string line)
    {
        if (Call().Match(line) is not { Success: true } call) throw new FormatException($"Not a call: {line}");
        var name = call.Groups["name"].Value;
        var arguments = call.Groups["arguments"].Value.Split(", ");
        var result = int.Parse(call.Groups["result"].Value, CultureInfo.InvariantCulture);
        if (name is "write" or "pwrite64" or "ftruncate" or "fsync" or "fdatasync")
            return OnDescriptor(name, arguments, result);
        string[] paths = [.. arguments.Where(argument => argument[0] == '"').Select(TextOf)];
        if (!paths[0].StartsWith(root, StringComparison.Ordinal)) return null;
        if (name.StartsWith("open", StringComparison.Ordinal)) return Open(paths[0], line, result);
        if (name.StartsWith("mkdir", StringComparison.Ordinal)) Place(paths[0], new(isFolder: true));
        else
        {
            if (paths.Length == 2) Place(paths[1], Find(paths[0])!);
            if (!name.StartsWith("link", StringComparison.Ordinal)) Place(paths[0], null);
        }
        return $"{name} {paths[0][root.Length..]}";
    }

    /// <summary>The files that a crash would leave, by their relative paths; null stands for a folder.</summary>
    public List<(string Path, byte[]? Bytes)> After(Survives survives) => [.. Below(_root, "", survives)];

    private static IEnumerable<(string, byte[]?)> Below(Inode folder, string path, Survives survives)
    {
        foreach (var (name, node) in survives == Survives.SyncedBytesAndNames ? folder.SyncedNames : folder.Names)
        {
            if (name.StartsWith("LOG", StringComparison.Ordinal)) continue; // RocksDB's messages
            var bytes = survives == Survives.Everything ? node.Bytes : node.SyncedBytes;
            yield return (path + name, node.IsFolder ? null : bytes);
            foreach (var inner in Below(node, $"{path}{name}/", survives)) yield return inner;
        }
    }

    private string? Open(string path, string line, int descriptor)
    {
        var found = Find(path);
        var file = found ?? new(isFolder: false);
        var truncates = line.Contains("O_TRUNC", StringComparison.Ordinal);
        if (found is null) Place(path, file);
        if (truncates) file.Bytes = [];
        _open[descriptor] = (file, line.Contains("O_APPEND", StringComparison.Ordinal) ? file.Bytes.Length : 0);
        return found is null || truncates ? $"create {path[root.Length..]}" : null;
    }

    private string? OnDescriptor(string name, string[] arguments, int result)
    {
        var path = TextOf(arguments[0]);
        if (!path.StartsWith(root, StringComparison.Ordinal))
        {
            if (name != "write" || TextOf(arguments[1]).Split(' ') is not ["acknowledged", var number]) return null;
            Acknowledged = long.Parse(number, CultureInfo.InvariantCulture);
            return "acknowledge";
        }
        var descriptor = int.Parse(arguments[0].Split('<')[0], CultureInfo.InvariantCulture);
        var (file, position) = _open[descriptor];
        if (name is "fsync" or "fdatasync") file.Sync();
        else if (name == "ftruncate") file.Resize(Last());
        else file.Write(name == "write" ? position : Last(), BytesOf(arguments[1]).AsSpan(0, result));
        if (name == "write") _open[descriptor] = (file, position + result);
        return $"{name} {path[root.Length..]}";

        long Last() => long.Parse(arguments[^1], CultureInfo.InvariantCulture);
    }

    private Inode? Find(string path) => path[root.Length..].Split('/', StringSplitOptions.RemoveEmptyEntries)
        .Aggregate((Inode?)_root, (folder, name) => folder?.Names.GetValueOrDefault(name));

    private void Place(string path, Inode? node)
    {
        var names = Find(Path.GetDirectoryName(path)!)!.Names;
        if (node is null) names.Remove(Path.GetFileName(path));
        else names[Path.GetFileName(path)] = node;
    }

    private static string TextOf(string argument) => Encoding.UTF8.GetString(BytesOf(argument));

    private static byte[] BytesOf(string argument) =>
        Convert.FromHexString(Hex().Match(argument).Value.Replace("\\x", "", StringComparison.Ordinal));

    [GeneratedRegex(@"^\d+ +(?<name>\w+)\((?<arguments>.*)\) += (?<result>\d+)")]
    private static partial Regex Call();

    [GeneratedRegex(@"\\x[\\x0-9a-f]+")]
    private static partial Regex Hex();

    /// <summary>A file or a folder. Its arrays are replaced and never changed, so they identify a content.</summary>
    private sealed class Inode(bool isFolder)
    {
        public bool IsFolder => isFolder;

        public byte[] Bytes { get; set; } = [];

        public byte[] SyncedBytes { get; private set; } = [];

        public SortedDictionary<string, Inode> Names { get; } = [];

        public SortedDictionary<string, Inode> SyncedNames { get; private set; } = [];

        public void Sync()
        {
            SyncedBytes = Bytes;
            SyncedNames = new(Names);
        }

        public void Resize(long length)
        {
            var resized = new byte[length];
            Array.Copy(Bytes, resized, Math.Min(length, Bytes.Length));
            Bytes = resized;
        }

        public void Write(long position, ReadOnlySpan<byte> bytes)
        {
            Resize(Math.Max(Bytes.Length, position + bytes.Length));
            bytes.CopyTo(Bytes.AsSpan((int)position));
        }
    }
}
