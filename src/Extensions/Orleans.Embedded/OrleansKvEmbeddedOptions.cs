using System.Net;
using OrleansKv;
using OrleansKv.Client;
using OrleansKv.Consensus;
using OrleansKv.Embedded;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;
using OrleansKv.Providers;
using OrleansKv.Replication.Cluster;

namespace Orleans.Configuration;

/// <summary>
/// Options of a store that is embedded in an application's silos. All silos can use the same options.
/// </summary>
public sealed class OrleansKvEmbeddedOptions
{
    /// <summary>The most entries in Nodes, one for each node name from A to Z.</summary>
    private const int Places = 26;

    /// <summary>
    /// The silos that hold a replica, as "host:port": one to seven, usually three. The port is dedicated to
    /// replication. Use the same order on all silos, and "" as a placeholder for a removed node. Addresses may change
    /// at any time, but nodes are added and removed only through <see cref="Joining"/> and <see cref="Leaving"/>. A
    /// single node may use port 0 to pick any free port.
    /// </summary>
    public IList<string> Nodes { get; } = [];

    /// <summary>
    /// The entries of <see cref="Nodes"/> to add to an existing store. Their silos start with empty folders, and wait
    /// until they have copied the data. An entry that is already a node is ignored.
    /// </summary>
    public IList<string> Joining { get; } = [];

    /// <summary>
    /// The entries of <see cref="Nodes"/> that are removed from the store, once their silos have been started with this
    /// option or have been down for 10 s. Such a silo runs grains only if it has <see cref="HttpPort"/>.
    /// </summary>
    public IList<string> Leaving { get; } = [];

    /// <summary>
    /// The entry of <see cref="Nodes"/> that is this silo. If null, the entry that matches this machine's name or
    /// address. With <see cref="HttpPort"/>, a silo that is not in the list holds no replica.
    /// </summary>
    public string? Self { get; set; }

    /// <summary>
    /// The folder of this silo's replica, on a disk that outlives the process. Null: the silo has no replica, and uses
    /// those of the nodes through <see cref="HttpPort"/>.
    /// </summary>
    public string? DataFolder { get; set; }

    /// <summary>
    /// The port of the HTTP API and the console on the first node; null turns HTTP off. Other nodes keep the same
    /// offset from their port in <see cref="Nodes"/>: with nodes on 4100 and 4101, 4000 gives the second node 4001.
    /// </summary>
    public int? HttpPort { get; set; }

    /// <summary>
    /// The folder with the certificates from 'kv certs create'. With it the replicas and the HTTP API use TLS, and the
    /// API asks for tokens.
    /// </summary>
    public string? CertificateFolder { get; set; }

    /// <summary>The name of the cluster in its certificates.</summary>
    public string? CertificateCluster { get; set; }

    /// <summary>
    /// With TLS, the first admin token of a new cluster, at least 32 characters. On a silo without a replica, the token
    /// with which it authenticates.
    /// </summary>
    public string? Token { get; set; }

    /// <summary>
    /// A file with the token, in place of <see cref="Token"/>. A silo without a replica notices when the file changes,
    /// so the token can be rotated without a restart.
    /// </summary>
    public string? TokenFile { get; set; }

    internal bool HasToken => Token is not null || TokenFile is not null;

    /// <summary>
    /// Lets other machines reach the replica port and the HTTP API without TLS: they can read and change everything.
    /// </summary>
    public bool Insecure { get; set; }

    /// <summary>
    /// Whether an existing node whose data folder is empty copies the data from the other nodes. Set it for one start
    /// after losing a disk. Without it the silo waits, because the disk might just be unmounted.
    /// </summary>
    public bool ReplaceLostDisk { get; set; }

    /// <summary>
    /// A backup with which a new cluster begins: each node loads it before any grain or startup task runs. All nodes
    /// need the same file. It is ignored, and need not exist, once the cluster has been formed. Null or empty: none.
    /// </summary>
    public string? RestoreFrom { get; set; }

    /// <summary>
    /// The folder for automatic backups: this node's own, or one that the nodes share. Null or empty: none are made.
    /// </summary>
    public string? BackupFolder { get; set; }

    /// <summary>How often the folder gets a backup: whole seconds, up to 7 days. Default: daily.</summary>
    public TimeSpan BackupInterval { get; set; } = TimeSpan.FromSeconds(new BackupOptions().IntervalSeconds);

    /// <summary>How many backups stay in the folder: 1 to 10,000. Default 7.</summary>
    public int BackupKeep { get; set; } = new BackupOptions().Keep;

    /// <summary>
    /// Memory for the caches of this silo's replica, 16 to 1,048,576 MiB. If null, an eighth of the memory available to
    /// .NET (which respects container limits), but at most 1,024 MiB.
    /// </summary>
    public int? CacheMiB { get; set; }

    /// <summary>The disk space that the node keeps in reserve; null for the default.</summary>
    internal int? ReserveMiB { get; init; }

    /// <summary>Whether Nodes has a single entry with port 0, which means any free port.</summary>
    internal bool HasAnyPort => Nodes is [{ } only] && only.EndsWith(":0", StringComparison.Ordinal);

    private IEnumerable<string> Entries => Nodes.Where(node => node is not "");

    /// <returns>What is wrong, and what to do about it; null if nothing is.</returns>
    internal string? Problem() => this switch
    {
        { Nodes.Count: > Places } => $"Nodes has {Nodes.Count} entries: it has room for {Places}, and one that is "
            + "empty may be used again.",
        _ when Entries.Any(node => node is null || !ListenAddress.TryParse(WithPort(node), out _, out _)) =>
            $"Nodes is {string.Join(", ", Nodes)}: write each as host:port, such as app-0:4100. Only a single node "
            + "may have the port 0.",
        _ when Entries.Distinct(StringComparer.OrdinalIgnoreCase).Count() < Entries.Count() =>
            $"Nodes is {string.Join(", ", Nodes)}: name each once.",
        _ when Joining.Concat(Leaving).Except(Entries).ToArray() is [var stranger, ..] =>
            $"'{stranger}' is in Joining or Leaving, but not in Nodes: use {string.Join(", ", Entries)}.",
        _ when Joining.Intersect(Leaving).FirstOrDefault() is { } both =>
            $"'{both}' is in both Joining and Leaving: take it out of one.",
        _ when Entries.Except(Leaving).Count() is (0 or > Limits.Voters) and var count =>
            $"Nodes has {count} entries{(Leaving.Count > 0 ? " that are not in Leaving" : "")}: name 1 to "
            + $"{Limits.Voters} silos as host:port, usually three.",
        { Self: { } self, HttpPort: null } when !Entries.Contains(self) =>
            $"Self is '{self}': use one of {string.Join(", ", Entries)}, or set HttpPort if it is not a node.",
        { DataFolder: null, HttpPort: null } or { DataFolder: null, Self: not null } or { DataFolder: "" } =>
            "DataFolder is missing: name a folder on a disk that outlives the process. A silo without a replica has "
            + "neither DataFolder nor Self, and needs HttpPort.",
        { HttpPort: not null } when Addresses().Values.Any(node =>
            !ListenAddress.TryParse(node.Http, out _, out _) || Nodes.Contains(node.Http)) =>
            $"HttpPort is {HttpPort}, which gives {string.Join(", ", Addresses().Values.Select(node => node.Http))}: "
            + "use ports from 1 to 65535 that are not those of Nodes.",
        { CertificateFolder: not null, DataFolder: not null } when !CertificateOwner.IsLabel(CertificateCluster) =>
            "CertificateCluster must be the name with which the certificates were created.",
        { CertificateFolder: null } when HasToken || CertificateCluster is not null =>
            "Token, TokenFile and CertificateCluster are for TLS: set CertificateFolder as well.",
        _ when TokenProblem() is { } problem => problem,
        { BackupInterval.TotalSeconds: < 1 or > BackupOptions.LongestSeconds } =>
            $"BackupInterval is {BackupInterval}: use 1 second to 7 days, such as 06:00:00.",
        { BackupKeep: < 1 or > BackupOptions.MostKept } =>
            $"BackupKeep is {BackupKeep}: keep 1 to {BackupOptions.MostKept} backups.",
        { CacheMiB: < DiskOptions.SmallestCache or > DiskOptions.Highest } =>
            $"CacheMiB is {CacheMiB}: use {DiskOptions.SmallestCache} to {DiskOptions.Highest}, or leave it out.",
        _ => null,
    };

    /// <summary>
    /// Whether this silo should hold a replica. Without HttpPort it must, since it has no other way to reach the store.
    /// </summary>
    internal bool IsNode(Machine machine) => DataFolder is not null && (HttpPort is null || !Here(machine).IsEmpty);

    /// <exception cref="IOException">The token file cannot be used.</exception>
    internal string? ReadToken() => TokenFile is null ? Token : new TokenFile(TokenFile).Token;

    private string? TokenProblem()
    {
        if (Token is not null && TokenFile is not null) return "Token and TokenFile are both set: remove one.";
        try
        {
            return ReadToken() is { } token && (token.Length < 32 || !OrleansKv.Client.TokenFile.IsToken(token))
                ? "Token must have at least 32 printable ASCII characters and no spaces."
                : null;
        }
        catch (IOException e)
        {
            return $"TokenFile cannot be used: {e.Message}";
        }
    }

    /// <summary>
    /// Whether the silo reaches the store over HTTP: it has no replica, or its node is leaving and HTTP access is
    /// configured.
    /// </summary>
    internal bool UsesHttp(Machine machine) => !IsNode(machine)
        || (HttpPort is not null && (CertificateFolder is null || HasToken)
            && !(Here(machine) & NodesOf(Leaving)).IsEmpty);

    /// <summary>The options of this silo's node.</summary>
    /// <exception cref="StartException">It is not clear which node this is, or it cannot be secured.</exception>
    internal NodeOptions ToNode(Machine machine)
    {
        var (nodes, here) = (Addresses(), Here(machine));
        if (here.ToArray() is not [var self])
            throw new StartException(
                $"{(here.IsEmpty ? "none" : "several")} of {string.Join(", ", Entries)} are on this machine, "
                + $"{machine.Name}: set Self to the entry of this silo"
                + (here.IsEmpty ? ", or HttpPort" : ", or leave out DataFolder") + " if it is not a node");
        var address = nodes[self];
        // The HTTP port is on the same host as the replica port.
        if (CertificateFolder is null && !Insecure && !IPAddress.IsLoopback(address.PeerListener.EndPoint.Address))
            throw new StartException(
                $"other machines could read and change everything at {address.Peer}: set CertificateFolder, or "
                + "Insecure in a network that you trust");
        var tls = CertificateFolder is { } folder ? new ClusterTls(CertificateCluster, folder) : null;
        return new NodeOptions(self, DataFolder!, nodes, new(), new(ReserveMiB, CacheMiB: CacheMiB))
        {
            Certificates = tls?.Open(self),
            Restore = RestoreFrom is { Length: > 0 } ? RestoreFrom : null,
            Backup = new BackupOptions(BackupFolder, (int)BackupInterval.TotalSeconds, BackupKeep)
                .Resolved(clusterFile: null, nameof(BackupFolder)),
            Advice = new(
                "name it in the option Joining", "start this silo once with the option ReplaceLostDisk",
                "remove it by restarting every silo with \"\" in its place in Nodes"),
        }.Validated();
    }

    /// <summary>The HTTP client options for a silo without a replica.</summary>
    internal OrleansKvHttpOptions ToClient(string? application)
    {
        var options = EmbeddedClientSection.ClientOf(
            Addresses().Values.Select(node => node.Http), CertificateFolder, Token, TokenFile);
        options.Application = application;
        return options;
    }

    /// <param name="ofReplicas">True for the replica ports in <see cref="Nodes"/>; false for the HTTP ports.</param>
    internal Dictionary<NodeId, DnsEndPoint> Endpoints(bool ofReplicas) => Addresses()
        .Select(node => (node.Key, At: ofReplicas ? node.Value.PeerListener : node.Value.HttpListener))
        .ToDictionary(node => node.Key, node => new DnsEndPoint(node.At.Host.Trim('[', ']'), node.At.Port));

    /// <returns>The node's "host:port" in Nodes; empty if it is not listed.</returns>
    internal string EntryOf(NodeId node) => Nodes.ElementAtOrDefault(node.Number - 1) ?? "";

    internal NodeSet NodesOf(IEnumerable<string> entries) =>
        NodeSet.Of(entries.Where(entry => entry is not "").Select(entry => At(Nodes.IndexOf(entry))));

    /// <summary>Formats nodes for a message, as in "A (app-0:4100)", because users know them by address.</summary>
    internal string Describe(NodeSet nodes) => string.Join(
        ", ", nodes.ToArray().Select(node => EntryOf(node) is "" ? $"{node}" : $"{node} ({EntryOf(node)})"));

    /// <summary>
    /// Returns the node id for an index in Nodes: A for the first entry, B for the second, and so on.
    /// </summary>
    private static NodeId At(int place) => new((byte)(place + 1));

    private NodeSet Here(Machine machine) => NodesOf(Entries.Where(entry =>
        Self is null ? machine.IsHere(new NodeAddress("", WithPort(entry)).PeerHost) : entry == Self));

    private string WithPort(string entry) => HasAnyPort ? $"{entry[..^1]}{FreePort.Find()}" : entry;

    private Dictionary<NodeId, NodeAddress> Addresses()
    {
        var peers = Entries.Select(entry => (At(Nodes.IndexOf(entry)), new ListenAddress("peer", WithPort(entry))))
            .ToArray<(NodeId Node, ListenAddress Peer)>();
        return peers.ToDictionary(node => node.Node, node => new NodeAddress(
            HttpPort is { } first
                ? $"{node.Peer.Host}:{EmbeddedClientSection.HttpPortOf(node.Peer.Port, peers[0].Peer.Port, first)}"
                : "",
            node.Peer.Text));
    }
}
