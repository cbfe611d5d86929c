using System.Globalization;

namespace OrleansKv.Storage;

/// <summary>
/// Divides the process's limit of file descriptors among its uses. A node that runs out cannot write its store or reach
/// its peers, so clients must not be able to take them all.
/// </summary>
/// <param name="Limit">The limit of the system, 'ulimit -n'; null: there is none, or it is not known.</param>
internal sealed record OpenFiles(int? Limit)
{
    private const string LinuxFile = "/proc/self/limits";

    /// <summary>
    /// File descriptors set aside for the node itself. An idle node has 270 open, mostly two for each assembly. The
    /// rest is for assemblies loaded later, and for outgoing connections.
    /// </summary>
    private const int UsedByNode = 384;

    /// <summary>
    /// The fewest file descriptors given to any use, however low the limit: a node cannot work with fewer.
    /// </summary>
    private const int MinShare = 16;

    /// <summary>The file descriptor budget of this process, whose limit .NET has raised to the hard limit.</summary>
    public static OpenFiles Current { get; } = new(Read());

    /// <summary>File descriptors for clients' HTTP connections.</summary>
    public int Clients => Share(10);

    /// <summary>File descriptors for connections to the peer port.</summary>
    public int Peers => Share(1);

    /// <summary>File descriptors for connections to the silo port. The gateway gets as many again.</summary>
    public int Silos => Share(1);

    /// <summary>The number of database files that may be kept open; others are opened when they are read.</summary>
    public int Database => Share(2);

    /// <summary>The given number of sixteenths of the available descriptors. All uses together take fifteen.</summary>
    private int Share(int sixteenths) => Math.Max(MinShare, ((Limit ?? int.MaxValue) - UsedByNode) / 16 * sixteenths);

    private static int? Read()
    {
        try
        {
            if (!File.Exists(LinuxFile)) return null;
            var line = File.ReadLines(LinuxFile)
                .First(line => line.StartsWith("Max open files", StringComparison.Ordinal));
            var soft = line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[3];
            return int.TryParse(soft, CultureInfo.InvariantCulture, out var limit) ? limit : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidOperationException)
        {
            return null;
        }
    }
}
