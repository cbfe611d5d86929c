using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Text.Json.Serialization;
using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Local;

/// <summary>Starts, stops and monitors the node processes of a local cluster.</summary>
internal sealed class LocalCluster(Home home, ClusterFile file, TimeProvider time) : IDisposable
{
    public static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PortTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private readonly NodeClient _nodes = new(time, home.Access);
    private ClusterFile _file = file;

    /// <summary>
    /// When any node last reported that it is converting its store. This extends the wait for all nodes, since they may
    /// need it for a majority.
    /// </summary>
    private long _converting = long.MinValue;

    public Home Home { get; } = home;

    /// <summary>How long a node may take to end before it is killed.</summary>
    public TimeSpan StopTimeout { get; init; } = TimeSpan.FromSeconds(15);

    public IReadOnlyList<string> Names => [.. _file.Nodes.Keys];

    /// <summary>
    /// Reloads the cluster file to pick up added and removed nodes. An unreadable or invalid file is ignored.
    /// </summary>
    public void ReadFile()
    {
        try
        {
            _file = Home.Existing() ?? _file;
        }
        catch (Exception e) when (e is CliException or IOException)
        {
            // The nodes themselves report an invalid cluster file.
        }
    }

    public Server Server(string node) => _file.Server(node);

    /// <returns>Null if the node has no Redis port.</returns>
    public string? Redis(string node) => _file.Nodes[node].Redis ?? _file.Redis;

    /// <summary>Where Orleans clients connect; empty if the nodes run without silos.</summary>
    public IReadOnlyList<string> Gateways => Home.IsStandalone || $"{_file.Membership}" == MembershipOptions.None
        ? []
        : [.. _file.Nodes.Values.Select(node => node.Gateway).OfType<string>()];

    public CatchingUp CatchingUp =>
        new(time, async (node, cancellation) => (await ReportAsync(node, cancellation)).Status)
        {
            IsConverting = async (node, cancellation) =>
                (await _nodes.AnswerAsync(Server(node), cancellation)).Conversion is not null,
        };

    public int? Pid(string node) =>
        Home.PidFile(node).Running() is { } pid && HomeProcess.Uses(pid, Home.DataFolder(node)) ? pid : null;

    /// <summary>Starts a node unless it is already running.</summary>
    /// <exception cref="CliException">Its port is taken by another process.</exception>
    public async Task<Started> StartAsync(string node, NodeLauncher program, CancellationToken cancellation)
    {
        if (Pid(node) is { } running) return new(node, running, false, 0);
        await CheckPortAsync(node, cancellation);
        NodeLog.Rotate(Home.LogPath(node));
        var logFrom = NodeLog.Length(Home.LogPath(node));
        return new(node, program.StartDetached(node), true, logFrom);
    }

    /// <exception cref="CliException">The node belongs to another machine.</exception>
    public async Task CheckPlaceAsync(string node, CancellationToken cancellation)
    {
        if (Pid(node) is not null || _file.Nodes[node].Listen is not null) return;
        var host = new Uri(Server(node).Address).Host;
        if (await ThisMachine.IsAtAsync(host, cancellation)) return;
        throw CliException.Usage(
            $"{node} belongs to another machine, {host}: start and stop it there, for example with "
            + "'systemctl restart orleanskv'. './kv status' shows all nodes.");
    }

    /// <exception cref="CliException">
    /// The node is not running, and belongs to another machine or its port is taken by another process.
    /// </exception>
    public async Task CheckPortAsync(string node, CancellationToken cancellation)
    {
        await CheckPlaceAsync(node, cancellation);
        if (Pid(node) is not null || await IsFreeAsync(node, cancellation)) return;
        throw CliException.Usage(
            $"{node} cannot start: {_file.Nodes[node].Http} is taken by another process. Stop that process, "
            + "or create a cluster on other ports: KV_HOME=<folder> kv up --ports 4000.");
    }

    /// <summary>
    /// Waits until the node is ready. Time spent converting or restoring a store does not count toward the timeout.
    /// </summary>
    /// <param name="progress">Gets a line for every tenth of a conversion.</param>
    /// <returns>Null when it is ready; otherwise why it is not.</returns>
    public async Task<NotReady?> WaitReadyAsync(
        Started node, TimeSpan maxWait, CancellationToken cancellation, TextWriter? progress = null)
    {
        var (start, told) = (time.GetTimestamp(), -1);
        while (true)
        {
            if (Pid(node.Node) is null)
                return new(false, NodeLog.WhyItEnded(Home.LogPath(node.Node), node.Node, node.LogFrom));
            if (await _nodes.IsReadyAsync(Server(node.Node), cancellation)) return null;
            var answer = await _nodes.AnswerAsync(Server(node.Node), cancellation);
            if (answer.Silence is { Conversion: { } conversion, Percent: var percent })
            {
                Volatile.Write(ref _converting, time.GetTimestamp());
                var tens = percent / 10;
                if (tens != told) progress?.WriteLine($"{node.Node} is {conversion}");
                told = tens;
            }
            var status = answer.Status;
            start = Math.Max(start, Volatile.Read(ref _converting));
            if (time.GetElapsedTime(start) > maxWait) return new(true, Reason(status));
            // These states need an operator, so further waiting is useless.
            if (status?.IsOutside() == true) return new(true, Reason(status)) { IsOutside = true };
            if (status is { Ready: false, ProblemCode: ProblemCodes.NoVote or ProblemCodes.OlderNodes })
                return new(true, Reason(status));
            await Task.Delay(PollInterval, time, cancellation);
        }
    }

    /// <summary>Asks the node to stop; after <see cref="StopTimeout"/> it is killed.</summary>
    public async Task<Stopped> StopAsync(string node, CancellationToken cancellation)
    {
        await CheckPlaceAsync(node, cancellation);
        if (Pid(node) is not { } pid) return Stopped.WasNotRunning;
        Send(node, pid, Signal.Terminate);
        var ended = await WaitForExitAsync(node, StopTimeout, cancellation);
        return ended ? Stopped.Cleanly : await KillAsync(node, cancellation);
    }

    public async Task<Stopped> KillAsync(string node, CancellationToken cancellation)
    {
        await CheckPlaceAsync(node, cancellation);
        if (Pid(node) is not { } pid) return Stopped.WasNotRunning;
        Send(node, pid, Signal.Kill);
        return await WaitForExitAsync(node, StopTimeout, cancellation)
            ? Stopped.Killed
            : throw new CliException(
                ExitCode.Internal,
                $"{node} (pid {pid}) has not ended after SIGKILL; it is probably waiting for its disk.");
    }

    public async Task<NodeReport> ReportAsync(string node, CancellationToken cancellation)
    {
        var answer = await _nodes.AnswerAsync(Server(node), cancellation);
        return new(
            node, Server(node).Address, Pid(node), Home.DataFolder(node), answer.Status, answer.Silence);
    }

    public void Dispose() => _nodes.Dispose();

    /// <exception cref="CliException">The node's process belongs to another user.</exception>
    private static void Send(string node, int pid, int signal)
    {
        if (Signal.IsForbidden(pid))
        {
            var user = FileOwner.Of($"/proc/{pid}") is { } owner ? $"the user {owner.UserName}" : "another user";
            throw CliException.Usage(
                $"{node} (pid {pid}) was started by {user}: stop it as that user, for example with sudo.");
        }
        Signal.Send(pid, signal);
    }

    private static string Reason(ClusterStatus? status) =>
        status?.Problem ?? (status is null ? "it does not answer yet" : "it gives no reason");

    // Waits briefly for the node's HTTP port: a killed process counts as ended shortly before its sockets are closed.
    private async Task<bool> IsFreeAsync(string node, CancellationToken cancellation)
    {
        var start = time.GetTimestamp();
        while (await NodeClient.IsTakenAsync(Server(node), cancellation))
        {
            if (time.GetElapsedTime(start) > PortTimeout) return false;
            await Task.Delay(PollInterval, time, cancellation);
        }
        return true;
    }

    private async Task<bool> WaitForExitAsync(string node, TimeSpan maxWait, CancellationToken cancellation)
    {
        var start = time.GetTimestamp();
        while (Pid(node) is not null)
        {
            if (time.GetElapsedTime(start) > maxWait) return false;
            await Task.Delay(PollInterval, time, cancellation);
        }
        Home.PidFile(node).Delete();
        return true;
    }
}

/// <summary>A node process that was started, or found running.</summary>
/// <param name="Fresh">False if it was already running.</param>
/// <param name="LogFrom">Length of its log before this start.</param>
internal sealed record Started(string Node, int Pid, bool Fresh, long LogFrom);

/// <summary>Why a node did not become ready.</summary>
/// <param name="Running">False if the process ended.</param>
internal sealed record NotReady(bool Running, string Reason)
{
    /// <summary>
    /// Whether the node is in the cluster file, but was removed from the cluster or has not been added yet.
    /// </summary>
    public bool IsOutside { get; init; }
}

internal enum Stopped
{
    WasNotRunning,
    Cleanly,
    Killed,
}

/// <summary>
/// One node's process, and its status; the status is null if the node does not answer.
/// </summary>
/// <param name="Pid">
/// The process id; null if the node is not running or its process is unknown. For a node outside the local cluster,
/// both this and the data folder are null.
/// </param>
internal sealed record NodeReport(
    string Node, string Url, int? Pid, string? Data, ClusterStatus? Status,
    [property: JsonIgnore] Silence? Silence = null)
{
    /// <summary>Why there is no status.</summary>
    public string? NoAnswer => Silence?.Reason;

    /// <inheritdoc cref="Screens.State"/>
    public string State => Screens.State(this);
}

internal static class ThisMachine
{
    /// <returns>True also if the name cannot be resolved: that is for the node to report.</returns>
    public static async Task<bool> IsAtAsync(string host, CancellationToken cancellation)
    {
        var addresses = await HostNames.System.TryResolveAsync(host, cancellation);
        return addresses.Length == 0 || addresses.Any(IsOwn);
    }

    /// <summary>Whether a node could listen on this port of 127.0.0.1.</summary>
    public static bool IsFree(int port)
    {
        try
        {
            using var probe = new TcpListener(IPAddress.Loopback, port);
            probe.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static bool IsOwn(IPAddress address) =>
        IPAddress.IsLoopback(address) || address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any)
        || NetworkInterface.GetAllNetworkInterfaces()
            .SelectMany(card => card.GetIPProperties().UnicastAddresses).Any(own => own.Address.Equals(address));
}
