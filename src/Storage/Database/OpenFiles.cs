using System.Globalization;

namespace OrleansKv.Storage;

/// <summary>
/// How the files and connections that a process may have open are divided. A node that reaches the limit of its system
/// cannot write its store or meet other nodes, so no client may use all of them.
/// </summary>
/// <param name="Limit">The limit of the system, 'ulimit -n'; null: there is none, or it is not known.</param>
public sealed record OpenFiles(int? Limit)
{
    private const string LinuxFile = "/proc/self/limits";

    /// <summary>
    /// What a node without clients has open, mostly its assemblies, each of them twice: 270. The rest is for
    /// those that it loads later, and for connections that it opens itself.
    /// </summary>
    private const int UsedByNode = 384;

    /// <summary>With fewer, a node cannot do its work; the limit is then too low for anything else.</summary>
    private const int MinShare = 16;

    /// <summary>The limit of this process; .NET has raised it to the hard limit.</summary>
    public static OpenFiles Current { get; } = new(Read());

    /// <summary>Connections of clients over HTTP.</summary>
    public int Clients => Share(10);

    /// <summary>Connections to the peer port.</summary>
    public int Peers => Share(1);

    /// <summary>Connections to the silo port, and as many to the gateway.</summary>
    public int Silos => Share(1);

    /// <summary>Files of the database that are kept open; others are opened when they are read.</summary>
    public int Database => Share(2);

    /// <summary>One sixteenth is left over.</summary>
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
