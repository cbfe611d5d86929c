using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using OrleansKv.Cli.Http;
using OrleansKv.Cli.Local;

namespace OrleansKv.Cli.Diagnosis;

/// <summary>Finds out what is wrong with a cluster from the answers of its nodes.</summary>
/// <param name="nodes">All nodes of the cluster, those that do not answer included.</param>
/// <param name="logs">The last log line of each local node that does not answer, by node name.</param>
internal sealed partial class Examination(
    IReadOnlyList<NodeReport> nodes, IReadOnlyDictionary<string, string> logs, DateTimeOffset now)
{
    /// <summary>The fraction of free space below which a disk counts as nearly full.</summary>
    private const double LittleSpace = 0.1;

    /// <summary>
    /// The number of slow commits in a minute that is reported. A healthy disk has a slow commit now and then, which no
    /// client notices.
    /// </summary>
    private const int ManySlowCommits = 10;

    /// <summary>
    /// The duration in seconds at which a single commit is reported. After such a stall, other nodes briefly take over
    /// the node's keys.
    /// </summary>
    private const double VerySlow = 1;

    /// <summary>
    /// The uptime in seconds below which a node counts as just started, and may still be joining the others.
    /// </summary>
    private const double NewNode = 60;

    private static readonly TimeSpan CertificateAlarm = TimeSpan.FromDays(7);

    private readonly ClusterStatus[] _answers = [.. nodes.Select(node => node.Status).OfType<ClusterStatus>()];

    /// <summary>All problems found, with the urgent ones first.</summary>
    public IReadOnlyList<Finding> Findings =>
    [
        .. nodes.Where(node => node.Status is null).Select(Silent)
            .Concat(DifferentClusters())
            .Concat(DifferentFiles())
            .Concat(Voters())
            .Concat(SlowNodes.In(_answers).Select(Slow))
            .Concat(_answers.SelectMany(Problems))
            .DistinctBy(finding => Number().Replace(finding.Problem, "0")) // several nodes report the same
            .OrderBy(finding => !finding.IsUrgent),
    ];

    public IReadOnlyList<Server> Serving =>
        [.. nodes.Where(node => node.Status is { Ready: true }).Select(node => new Server(node.Node, node.Url))];

    /// <summary>How many nodes serve, and how many of them may fail.</summary>
    public string Summary
    {
        get
        {
            var serving = _answers.Count(answer => answer.Ready);
            if (_answers.Length == 0 && nodes.Any(RefusesCaller)) return "No node shows its state to this caller.";
            if (serving == 0) return "No node serves: nothing can be read or written.";
            var voters = Newest!.Voters?.Count ?? _answers.Max(answer => answer.Nodes.Count(node => node.Voter));
            var members = nodes.Count(node => !IsOutside(node));
            var spare = serving - (voters / 2 + 1);
            if (members == 1) return "The only node serves. If it fails, nothing can be read or written.";
            var all = serving == members ? "All" : $"{serving} of";
            if (Newest.Change is not null) return $"{all} {members} nodes serve.";
            return $"{all} {members} nodes serve." + spare switch
            {
                > 1 => $" {spare} more may fail without an interruption.",
                1 => " One more may fail without an interruption.",
                _ => " If one more fails, nothing can be read or written.",
            };
        }
    }

    /// <summary>
    /// Whether no backup is recorded or scheduled. This is not a finding, because a cache or a test cluster needs none.
    /// </summary>
    public bool HasNoBackups =>
        _answers.Length > 0 && _answers.All(answer => answer.Backup is { Last: null, Schedule: null });

    /// <summary>Which node is on which machine; null if all are on one.</summary>
    public string? Machines
    {
        get
        {
            var hosts = nodes.Select(node => new Uri(node.Url).Host).ToArray();
            return hosts.Distinct().Count() == 1
                ? null
                : string.Join(", ", nodes.Zip(hosts, (node, host) => $"{node.Node} is {host}")) + ".";
        }
    }

    private bool HasNewNode => _answers.Any(answer => answer.Process is { UptimeSeconds: < NewNode });

    private ClusterStatus? Newest => StatusVoters.Newest(_answers);

    private bool IsOutside(NodeReport node) =>
        NodeId.TryParse(node.Node, out _) && Newest?.HasMember(node.Node) == false;

    private IEnumerable<Finding> Voters()
    {
        if (Newest?.ChangeText() is { } change)
            yield return new($"{change}.", "Stop no node until the change has ended. 'kv node cancel' cancels it.");
        else if (Newest?.Voters is { } voters && StatusVoters.EvenWarning(voters.Count) is { } even)
            yield return new(even, "'kv node add' and 'kv node remove' change the number.");
    }

    private Finding Silent(NodeReport node)
    {
        if (IsOutside(node))
            return new(
                $"{node.Node} is in the cluster file, but is not a voter and does not answer.",
                $"Take it out of the file; or start it with an empty folder, and run 'kv node add {node.Node}'.");
        if (node.Silence?.Conversion is { } conversion)
            return new(
                $"{node.Node} is {conversion}: its store has an older format.",
                "Wait: it serves when that is done. A restart would begin the conversion again.");
        if (node.Silence is { Kind: SilenceKind.NotANode, Reason: var answer })
            return new(
                $"{answer}.",
                "Stop the program that has its address, or correct the address in the cluster file.", true);
        if (RefusesCaller(node))
            return new(
                $"{node.Node} runs, but refuses this caller: {node.NoAnswer!.TrimEnd('.')}.",
                "Set KV_TOKEN_FILE to a valid token. Certificates of a new CA are accepted within 10 s.", true);
        if (node.Silence?.Kind != SilenceKind.Down)
            return new(
                $"{node.Node} does not answer at {node.Url}: {node.NoAnswer?.TrimEnd('.')}.",
                AdviceForSilence(node.Silence?.Kind), true);
        var down = $"{node.Node} is down: nothing listens at {node.Url}.";
        return logs.TryGetValue(node.Node, out var end)
            ? new(down, $"Start it with 'kv server start {node.Node}'. Its log ends with: {end}", true)
            : new(down, "Start it on its machine, for example with 'systemctl start orleanskv'; its log says why it"
                + " ended.", true);
    }

    private static Finding Slow(NodeStatus node) => new(
        $"{SlowNodes.Describe(node)}.",
        "Look at its disk ('iostat -x', the credits of its volume), its processors ('top', a quota) and its network"
        + " (delay, loss, a full link). It still votes, and takes its keys back once it keeps up.");

    private static bool RefusesCaller(NodeReport node) => node.Silence?.Kind == SilenceKind.RefusesCaller;

    private static string AdviceForSilence(SilenceKind? kind) => kind switch
    {
        SilenceKind.CertificateExpired =>
            "Its certificate or its CA has expired, or a clock is wrong. Run 'kv certs renew' or replace the CA, copy"
            + " the files to the node, and start it if it has stopped.",
        SilenceKind.UnresolvedName =>
            "Check the name, and the name servers of this machine (/etc/resolv.conf). The node itself may be running.",
        SilenceKind.CannotCheckToken =>
            "It runs, but cannot check the token without a majority. Start the other nodes, or repair the network.",
        _ => "If its machine is up, the node may be overloaded or suspended, or a firewall drops the packets.",
    };

    private IEnumerable<Finding> DifferentClusters()
    {
        var clusters = _answers.Where(answer => answer.ClusterId is not null)
            .GroupBy(answer => answer.ClusterId, answer => answer.Node).ToArray();
        if (clusters.Length > 1)
            yield return new(
                $"The nodes belong to different clusters: {string.Join("; ", clusters.Select(Text))}.",
                "One of them has the data folder or the cluster file of another cluster.", true);

        static string Text(IGrouping<string?, string> cluster) => $"{string.Join(", ", cluster)} to {cluster.Key}";
    }

    private IEnumerable<Finding> DifferentFiles()
    {
        var files = _answers.Where(answer => !answer.Removed && answer.Nodes.All(node => node.Http is not null))
            .GroupBy(answer => string.Join(", ", answer.Nodes.Select(node => $"{node.Node} at {node.Http}")))
            .Select(file => $"{file.First().Node} has {file.Key}").ToArray();
        if (files.Length > 1)
            yield return new(
                $"The cluster files differ: {string.Join("; ", files)}.",
                "Give all nodes the same file. They read it while they run.");
    }

    private IEnumerable<Finding> Problems(ClusterStatus node)
    {
        var name = node.Node;
        if (node.Problem is { } problem)
            yield return new(
                $"{char.ToUpperInvariant(problem[0])}{problem[1..].TrimEnd('.')}.", AdviceFor(node),
                !node.IsOutside()
                && (!node.Ready || RefusesValues(node) || node.ProblemCode == ProblemCodes.RestoreUnfinished));
        if (node.FileProblem is { } file)
            yield return new(
                $"{name} ignores its cluster file: {file}.",
                "Correct the file, or the next start of the node may fail. 'kv config check' checks it.");
        if (node.Removed) yield break;
        foreach (var peer in node.Nodes.Where(p => p.State is "unreachable" or "suspected" && node.HasMember(p.Node)))
            if (node.ClusterId is not null // before, the nodes only look for each other
                && _answers.Any(answer => answer.Node == peer.Node))
                yield return new(
                    $"{name} cannot reach {peer.Node}, which does answer 'kv doctor'.",
                    $"Check that {name} can connect to the peer port of {peer.Node}, by default 3100: firewall, routes,"
                    + " certificates. Their logs have the reason.", true);
        if (node is { Ready: true, Silo: "down" or "starting" })
            yield return new(
                $"{name} serves without grains, because its silo is {node.Silo}.",
                "Requests take longer, and Orleans clients cannot use this node. It retries; its log has the reason.")
            { IsTransient = HasNewNode };
        foreach (var peer in node.Nodes.Where(peer => peer is { State: "up", CaughtUp: false, Lag: > 0 }))
            yield return new(
                $"{name} has not caught up with {peer.Node}: up to {peer.Lag:N0} "
                + $"{(peer.Lag == 1 ? "change is" : "changes are")} missing.",
                "It is fetching them. Do not stop another node until it has caught up.")
            { IsTransient = HasNewNode };
        if (node.StuckLock is { } stuck)
            yield return new(
                $"{stuck.TrimEnd('.')}.",
                "Until then the key cannot be changed. Start the nodes that are down, and free disk space.", true);
        if (ClockChecks.StepAt(node) is { } step) yield return step;
        if (node.RefusedRedisCommands is { Count: > 0 } refused)
            yield return new(
                $"The Redis port of {name} has refused commands that it does not support: "
                + string.Join(", ", refused.Select(one => $"{one.Key} ({one.Value:N0})")) + ".",
                "Libraries may ignore such errors, and then lose data silently. The node's log names the clients, and"
                + " docs/redis.md what is supported. The counts begin with the start of the node.");
        foreach (var finding in Disk(node)) yield return finding;
        if (Backups(node) is { } backups) yield return backups;
        if (node.CertificateExpires is { } expires && expires - now < CertificateExpiry.Notice)
            yield return new(
                $"The certificate of {name} expires on {expires.UtcDateTime:yyyy-MM-dd}.",
                node.ExpiringAuthority is { } authority
                    ? $"Its CA '{authority}' ends then, so replace the CA: docs/certificates.md has the steps."
                    : "Renew it with 'kv certs renew', and copy it to the node, which needs no restart.",
                expires - now < CertificateAlarm);
    }

    private Finding? Backups(ClusterStatus node) => node.Backup switch
    {
        { Schedule.Problem: { } problem } => new(
            $"The automatic backup of {node.Node} failed: {problem}.",
            "The node retries, and keeps the older backups. It needs a mounted, writable folder with room for one "
            + "more."),
        { Overdue: true, Schedule: { } schedule } => new(
            $"The backup folder of {node.Node} has no backup{(schedule.Newest is { } at ? $" since {at:u}" : "")}.",
            "A backup needs a majority, a folder that does not hang, and less time than 'backup.intervalSeconds'.")
        { IsTransient = HasNewNode },
        { Overdue: true, Last: { } last } => new(
            $"The last backup was completed at {last:u}.", "Run 'kv backup', or set the option 'backup.folder'."),
        _ => null,
    };

    private static IEnumerable<Finding> Disk(ClusterStatus node)
    {
        if (node.Scrub?.LastProblem is { } damage)
            yield return new($"The disk of {node.Node} could not be verified: {damage.TrimEnd('.')}.", null);
        if (node.Disk is not { } disk) yield break;
        if (disk.SlowCommits >= ManySlowCommits || disk.LongestCommitSeconds >= VerySlow)
            yield return new(
                $"The disk of {node.Node} is slow: the longest commit of the last minute took"
                + $" {disk.LongestCommitSeconds:0.0} s, and {disk.SlowCommits} took over 100 ms.",
                "Find out what else uses the disk, or use a faster one. Writes wait for a majority of the disks.");
        var isFull = node.Nodes.Any(self => self is { State: "self", DiskFull: true });
        if (isFull && !RefusesValues(node))
            yield return new(
                $"{node.Node} stores no new values: its disk is nearly full, or its quota is used up.",
                "The other nodes store them, while a majority has room. Free disk space there, or raise"
                + " 'disk.quotaMiB'; the node then catches up.");
        if (!isFull && disk.FreeBytes < disk.TotalBytes * LittleSpace)
            yield return new(
                $"The disk of {node.Node} has {Print.Size(disk.FreeBytes)} left of {Print.Size(disk.TotalBytes)}.",
                "Free some space: the node refuses values before the disk is full.");
    }

    /// <summary>
    /// Whether the node sees so many full disks that no majority can store values. It then reports that problem itself.
    /// </summary>
    private static bool RefusesValues(ClusterStatus node)
    {
        var voters = node.Nodes.Where(voter => voter.Voter).ToArray();
        return voters.Count(voter => voter.DiskFull != true) < voters.Length / 2 + 1;
    }

    private static string? AdviceFor(ClusterStatus node) => node switch
    {
        { Disk.HangsForSeconds: not null } =>
            "The other nodes serve in the meantime. Look for errors of the disk with 'dmesg'; a broken disk is replaced"
            + " with 'kv node replace'.",
        { ProblemCode: ProblemCodes.ManyRetries } =>
            "Look for a client that sends Idempotency-Age with its first attempts, or whose timeout is too short.",
        { ProblemCode: ProblemCodes.MembershipUnavailable } =>
            "The node serves, but no silo can join or be evicted. Start or repair the database. After a change of its"
            + " password, correct \"membership\" in the cluster file before you restart a node.",
        { Ready: true } or { Fill: not null } or { Removed: true } => null,
        // An emptied disk belongs to no cluster either, but its problem says what to do.
        { ProblemCode: ProblemCodes.NoVote } => null,
        { ClusterId: null } =>
            "A new cluster is formed as soon as all its nodes run and reach each other's peer ports, by default 3100."
            + " Their logs say which nodes they are waiting for.",
        _ => null,
    };

    [GeneratedRegex("[0-9]+([.,][0-9]+)*")]
    private static partial Regex Number();
}

/// <summary>Something that is wrong with a cluster.</summary>
/// <param name="Advice">What to do about it; null if the problem says so itself.</param>
/// <param name="IsUrgent">Requests fail because of it, or the next failure would make them fail.</param>
internal sealed record Finding(string Problem, string? Advice, bool IsUrgent = false)
{
    /// <summary>Whether the problem is expected to clear within seconds, because a node has just started.</summary>
    [JsonIgnore]
    public bool IsTransient { get; init; }
}
