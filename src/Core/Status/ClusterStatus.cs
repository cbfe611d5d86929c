namespace OrleansKv;

/// <summary>The status of the cluster, as seen by the node that answers the request.</summary>
/// <param name="Node">The node that answers the request.</param>
/// <param name="Silo">
/// "up", "starting", "down" (the node serves without grains, and retries starting its silo), or "none" (the cluster
/// file configures no membership).
/// </param>
/// <param name="Ready">The node is a voter and reaches a majority.</param>
/// <param name="Problem">
/// Why the node is not ready, has no vote or may have no silo; null when nothing is wrong.
/// </param>
/// <param name="Process">The answering node's process statistics; null if unknown.</param>
/// <param name="Scrub">The answering node's background disk verification; null if it is off.</param>
/// <param name="Fill">The progress of copying data to the answering node's new disk; otherwise null.</param>
/// <param name="Verification">
/// The answering node's current or last comparison of all replicas; null if it has run none.
/// </param>
public sealed record ClusterStatus(
    string Node,
    string Silo,
    bool Ready,
    string? Problem,
    string? ClusterId,
    long ConfigurationEpoch,
    long ClearEpoch,
    IReadOnlyList<NodeStatus> Nodes,
    ProcessStatus? Process = null,
    ScrubStatus? Scrub = null,
    FillStatus? Fill = null,
    VerificationStatus? Verification = null)
{
    /// <summary>"standalone" if <see cref="Silo"/> is "none", otherwise "orleans".</summary>
    public string Mode => Silo is "none" ? "standalone" : "orleans";

    /// <summary>
    /// A stable code for <see cref="Problem"/>, such as "no-vote" or "no-majority"; null if nothing is wrong. Match on
    /// this, not on the text.
    /// </summary>
    public string? ProblemCode { get; init; }

    /// <summary>Returns the status with this problem, unless it already has one: only the first is shown.</summary>
    /// <param name="text">Null if the node does not have this problem.</param>
    internal ClusterStatus OrProblem(string code, string? text) =>
        Problem is null && text is not null ? this with { Problem = text, ProblemCode = code } : this;

    /// <summary>
    /// The id by which new clients know the ordinary keys: <see cref="ClusterId"/>, or after a restore, the id of the
    /// restored data. Null until the node knows a cluster.
    /// </summary>
    public string? DataId { get; init; }

    /// <summary>When the answering node's certificate, or a CA in its chain, expires; null without TLS.</summary>
    public DateTimeOffset? CertificateExpires { get; init; }

    /// <summary>
    /// The subject of the CA whose certificate expires at <see cref="CertificateExpires"/>; null if the node's own
    /// certificate expires first.
    /// </summary>
    public string? ExpiringAuthority { get; init; }

    /// <summary>
    /// The version of the formats and messages that the answering node may use. It is raised once all nodes run a
    /// release that knows the next level; older releases can then no longer join. Null if it is not known.
    /// </summary>
    public int? FeatureLevel { get; init; }

    /// <summary>The free space and commit latency of the answering node's disk; null if they are not known.</summary>
    public DiskStatus? Disk { get; init; }

    /// <summary>
    /// The number of application keys, such as grain states, on the answering node. <see cref="NodeStatus.Keys"/>
    /// leaves them out. Null if the number is not known.
    /// </summary>
    public long? ApplicationKeys { get; init; }

    /// <summary>
    /// The number of unsupported commands that the answering node's Redis port has rejected since the process started,
    /// by command name. Null if the node has no Redis port.
    /// </summary>
    public IReadOnlyDictionary<string, long>? RefusedRedisCommands { get; init; }

    /// <summary>
    /// The nodes that own keys, as the answering node sees them. Sending a change to its key's owner saves a network
    /// hop. Null in a cluster without silos.
    /// </summary>
    public IReadOnlyList<string>? Owners { get; init; }

    /// <summary>
    /// The names of the voters, in order; during a <see cref="Change"/>, those from before it. Null if the cluster is
    /// not formed yet.
    /// </summary>
    public IReadOnlyList<string>? Voters { get; init; }

    /// <summary>The change of nodes that is in progress; null if there is none.</summary>
    public ChangeStatus? Change { get; init; }

    /// <summary>Names a key whose transaction lock the node has failed to release; null if there is none.</summary>
    public string? StuckLock { get; init; }

    /// <summary>
    /// The last jump of the cluster's clock that the node has seen since its start; null if there was none.
    /// </summary>
    public TimeStep? TimeStep { get; init; }

    /// <summary>Whether the answering node was removed from the cluster, and so serves no keys.</summary>
    public bool Removed { get; init; }

    /// <summary>
    /// Whether the answering node has seen a majority of the voters store its configuration. After a change of nodes,
    /// keep the removed ones running until this is true.
    /// </summary>
    public bool? VotersConfirmed { get; init; }

    /// <summary>
    /// Why the answering node has rejected its current cluster file; null if nothing is wrong with the file.
    /// </summary>
    public string? FileProblem { get; init; }

    /// <summary>The status of backups; null if the node that answers was removed.</summary>
    public BackupStatus? Backup { get; init; }

    /// <summary>
    /// The most used keys at the answering node, over the last 10 s or less. Null unless the caller is an admin.
    /// </summary>
    public IReadOnlyList<BusyKey>? BusyKeys { get; init; }
}

/// <summary>
/// The status of the cluster's backups: when the last one was made, whether one is overdue, and the schedule.
/// </summary>
/// <param name="Last">When the last backup of the whole store was completed, by a node or by hand; null: never.</param>
/// <param name="Overdue">
/// Whether the node's backup folder has missed a whole interval or, if it has no such folder, whether the last backup
/// is more than eight days old.
/// </param>
/// <param name="Schedule">Null if the node that answers has no backup folder.</param>
public sealed record BackupStatus(DateTimeOffset? Last, bool Overdue, BackupScheduleStatus? Schedule);

/// <summary>The status of one node's automatic backups.</summary>
/// <param name="Newest">When the newest backup began; null if the node has seen none.</param>
/// <param name="Problem">Why the last attempt failed; null if it did not.</param>
public sealed record BackupScheduleStatus(int IntervalSeconds, DateTimeOffset? Newest, string? Problem);

/// <summary>A jump of the time by which keys expire, caused by setting the clocks of most nodes.</summary>
/// <param name="Seconds">The size of the step; negative for a step back.</param>
/// <param name="AgoSeconds">How long ago the node saw it.</param>
public sealed record TimeStep(double Seconds, double AgoSeconds);

/// <summary>A frequently used key with its reads and writes per second, which are estimated from a sample.</summary>
/// <param name="Application">Null for an ordinary key.</param>
public sealed record BusyKey(string Key, string? Application, double ReadsPerSecond, double WritesPerSecond);

/// <summary>
/// The status of a change of the voting nodes. Until the change ends, every operation needs a majority of both the old
/// and the new voters.
/// </summary>
/// <param name="To">The names of the voters after the change, in order.</param>
/// <param name="Joining">The future voters whose disks are new: nodes that are added, and replaced disks.</param>
/// <param name="Step">"filling": the new disks copy the keys; "handover": every key is checked on both sets.</param>
/// <param name="Progress">How much of the step is done, 0 to 1; null if the node that answers does not know.</param>
public sealed record ChangeStatus(
    IReadOnlyList<string> To, IReadOnlyList<string> Joining, string Step, double? Progress);

/// <summary>The free space and size of a node's disk, and how slow its recent commits were.</summary>
/// <param name="FreeBytes">Free space on the disk of the store.</param>
/// <param name="TotalBytes">Size of that disk.</param>
/// <param name="SlowCommits">Commits of the last minute that took longer than 100 ms.</param>
/// <param name="LongestCommitSeconds">The duration of the longest slow commit; 0 if there was none.</param>
/// <param name="HangsForSeconds">How long the commit in progress has been running, if the disk hangs.</param>
public sealed record DiskStatus(
    long FreeBytes, long TotalBytes, int SlowCommits, double LongestCommitSeconds, double? HangsForSeconds);

/// <summary>
/// The progress of copying data from the other nodes to a new disk, which must finish before that disk may vote.
/// </summary>
/// <param name="Records">The records that the disk has already, including those of deleted keys.</param>
/// <param name="Bytes">The size of the values that were copied since the start of the process.</param>
/// <param name="RecordsLeft">An estimate of the records still missing; null when unknown.</param>
/// <param name="SecondsLeft">The estimated time left, at the rate so far; null until it is known.</param>
public sealed record FillStatus(long Records, long Bytes, long? RecordsLeft, double? SecondsLeft);

/// <summary>
/// The status of a node's background disk verification, which reads all stored data about once a day.
/// </summary>
/// <param name="Progress">How much of the pass in progress is done, 0 to 1; null between two passes.</param>
/// <param name="LastEnd">When the last pass ended; null if none has ended since the start of the process.</param>
/// <param name="LastSeconds">How long the last pass took.</param>
/// <param name="LastKeys">The keys that the last pass read, including deleted ones.</param>
/// <param name="LastProblem">Why the last pass was not completed, such as damage; null if it was.</param>
public sealed record ScrubStatus(
    double? Progress, DateTimeOffset? LastEnd, double? LastSeconds, long? LastKeys, string? LastProblem);

/// <summary>The progress or the result of a comparison of all replicas.</summary>
/// <param name="Ended">Null while it is in progress.</param>
/// <param name="Progress">How much of it is done, 0 to 1.</param>
/// <param name="Keys">The keys that were compared.</param>
/// <param name="Different">Keys for which the replicas held different entries although they had caught up.</param>
/// <param name="Repaired">How many of these are the same on all replicas again.</param>
/// <param name="Found">The first keys that were found to differ.</param>
/// <param name="Problem">Why it could not be completed; null if it was, or is in progress.</param>
public sealed record VerificationStatus(
    DateTimeOffset Began, DateTimeOffset? Ended, double Progress, long Keys, long Different, long Repaired,
    IReadOnlyList<KeyDifference> Found, string? Problem);

/// <summary>A key for which the replicas held different entries.</summary>
/// <param name="Nodes">The nodes whose entry was wrong; empty if no majority held the same entry.</param>
public sealed record KeyDifference(string Key, IReadOnlyList<string> Nodes);

/// <summary>Statistics of a node's process, such as its uptime, memory and request count.</summary>
/// <param name="MemoryBytes">Its working set.</param>
/// <param name="Requests">
/// HTTP requests for keys since the start of the process; the difference of two readings gives a rate.
/// </param>
/// <param name="OwnedShare">The share of all possible keys that this node owns; null without silos.</param>
/// <param name="ActiveGrains">Keys whose grain is in the memory of this node; null without grains.</param>
public sealed record ProcessStatus(
    int Pid, double UptimeSeconds, long MemoryBytes, long Requests, double? OwnedShare,
    int? ActiveGrains = null);

/// <summary>The status of one node, as seen by the node that answers the request.</summary>
/// <param name="State">
/// "self", "up", "suspected", "unreachable", "not a voter", or "joining": its new disk is being filled.
/// </param>
/// <param name="Lag">This node's changes not yet examined by the answering node; null if unknown.</param>
/// <param name="CaughtUp">
/// Whether the answering node has examined everything that this node had stored one catch-up interval ago.
/// </param>
/// <param name="DiskFull">
/// The node refuses values because its disk is nearly full or its quota is used up; null when unknown.
/// </param>
public sealed record NodeStatus(
    string Node,
    string State,
    bool Voter,
    string? Http,
    long? Lag,
    bool? CaughtUp,
    long? Keys,
    long? DiskBytes,
    double? SilentSeconds,
    bool? DiskFull = null)
{
    /// <summary>
    /// The seconds by which the node's clock is ahead of the median of all clocks, negative if it is behind; null when
    /// unknown.
    /// </summary>
    public double? ClockOffsetSeconds { get; init; }

    /// <summary>
    /// Why the node counts as much slower than the others, such as "its disk reads slowly"; null if it does not. A slow
    /// node is ready and votes, but owns no keys, and clients should prefer the others.
    /// </summary>
    public string? Slow { get; init; }

    /// <summary>The host:port at which Orleans clients reach the node; null if the node has no silo.</summary>
    public string? Gateway { get; init; }

    /// <summary>The node's newest silo; null if it has had none, or if the answering node's silo is not up.</summary>
    public SiloMembership? Membership { get; init; }
}

/// <summary>A node's silo, as Orleans' membership shows it.</summary>
/// <param name="Status">The name of Orleans' SiloStatus, such as "Joining", "Active" or "Dead".</param>
/// <param name="Silo">Its address and generation, as in the logs of Orleans.</param>
/// <param name="Gateway">The IP address and port that the membership table gives to Orleans clients.</param>
public sealed record SiloMembership(string Status, string Silo, string Gateway);
