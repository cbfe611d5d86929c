using System.Text.RegularExpressions;

namespace OrleansKv.Hosting.Backups;

/// <summary>
/// The physical location of a path: its mount point, its file system, and its path within that file system.
/// </summary>
/// <param name="MountPoint">Where its disk or share is mounted; empty if that is unknown.</param>
/// <param name="Device">Identifies the file system.</param>
/// <param name="Path">The path within the file system.</param>
internal sealed record StoredPlace(string MountPoint, string Device, string Path);

/// <summary>The mounts that this process sees. All paths are absolute, and have no links.</summary>
internal sealed partial class MountTable
{
    private readonly Mount[] _mounts;

    /// <param name="lines">The lines of /proc/self/mountinfo.</param>
    public MountTable(IEnumerable<string> lines) => _mounts =
    [
        .. from line in lines
           let fields = line.Split(' ')
           where fields.Length > 4
           let device = fields[2] + Subvolume().Match(line).Value
           select new Mount(fields[0], fields[1], device, Unescape(fields[3]), Unescape(fields[4])),
    ];

    public static bool IsWithin(string path, string outer) =>
        path == outer || path.StartsWith(outer.TrimEnd('/') + '/', StringComparison.Ordinal);

    public static string? Deepest(IEnumerable<string> mountPoints, string path) =>
        mountPoints.Where(point => IsWithin(path, point)).MaxBy(point => point.Length);

    /// <summary>
    /// Decodes the octal escapes, such as \040, that the kernel and fstab use for white space and backslashes.
    /// </summary>
    public static string Unescape(string field) =>
        Octal().Replace(field, escape => $"{(char)Convert.ToInt32(escape.Value[1..], 8)}");

    /// <summary>Whether anything is mounted at this path, even a bind mount of the folder onto itself.</summary>
    public bool Has(string mountPoint) => _mounts.Any(mount => mount.Point == mountPoint);

    /// <summary>
    /// Finds the mount that stores a path, ignoring mounts without which the path would lead to the same files. systemd
    /// bind-mounts each folder of ReadWritePaths onto itself, even the empty mount point of a missing network share.
    /// </summary>
    public StoredPlace PlaceOf(string path)
    {
        var places = Crossed(path).Select(mount => mount.PlaceOf(path)).ToList();
        return places is [.., var visible]
            ? places.First(place => place.Device == visible.Device && place.Path == visible.Path)
            : new(Deepest(Directory.GetLogicalDrives(), path) ?? "", "", path); // only Linux has the table
    }

    /// <summary>The mounts on the way to a path, without those that a later mount has hidden.</summary>
    private IEnumerable<Mount> Crossed(string path)
    {
        var above = _mounts.Where(mount => IsWithin(path, mount.Point)).OrderBy(mount => mount.Point.Length).ToList();
        var next = above.Find(mount => !above.Any(other => other != mount && other.Id == mount.Parent));
        while (next is { } current)
        {
            yield return current;
            above.Remove(current);
            next = above.Find(mount => mount.Parent == current.Id);
        }
    }

    [GeneratedRegex(@"\\[0-7]{3}")]
    private static partial Regex Octal();

    /// <summary>
    /// Matches the id that tells Btrfs subvolumes apart. They share a device, and may be mounted at their own paths.
    /// </summary>
    [GeneratedRegex(",subvolid=[0-9]+")]
    private static partial Regex Subvolume();

    /// <summary>One line of the kernel's mount table.</summary>
    /// <param name="Root">The folder of the file system that appears at the mount point.</param>
    private sealed record Mount(string Id, string Parent, string Device, string Root, string Point)
    {
        public StoredPlace PlaceOf(string path) =>
            new(Point, Device, Root.TrimEnd('/') + path[Point.TrimEnd('/').Length..]);
    }
}
