namespace OrleansKv.Hosting.Network;

/// <summary>
/// The ports that the system gives to outgoing connections. While a node is down, the connection of any program may get
/// the port on which the node listened.
/// </summary>
internal static class OutgoingPorts
{
    private const string LinuxFile = "/proc/sys/net/ipv4/ip_local_port_range";

    private static readonly (int First, int Last) Range = Read();

    public static bool Include(int port) => port >= Range.First && port <= Range.Last;

    /// <returns>What may have taken the port, and what to do.</returns>
    public static string Warning(int port) =>
        $"Port {port} is one of those that the system gives to outgoing connections, {Range.First} to {Range.Last}: a"
        + " connection of any program may use it for now. Try again, or choose a port outside this range";

    private static (int First, int Last) Read()
    {
        var usual = (49152, 65535); // of Windows and macOS
        try
        {
            if (!File.Exists(LinuxFile)) return usual;
            var bounds = File.ReadAllText(LinuxFile).Split('\t').Select(text => int.Parse(text, null)).ToArray();
            return (bounds[0], bounds[1]);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return usual;
        }
    }
}
