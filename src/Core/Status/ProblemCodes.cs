namespace OrleansKv;

/// <summary>
/// The values of <see cref="ClusterStatus.ProblemCode"/>, which docs/monitoring.md explains. A released code keeps its
/// meaning: a recovery disregards a node that reports <see cref="NoVote"/> or <see cref="Filling"/>.
/// </summary>
/// <remarks>They are strings, because a new member of an enumeration would break older readers.</remarks>
internal static class ProblemCodes
{
    public const string NoVote = "no-vote";
    public const string Filling = "filling";
    public const string NotFormed = "not-formed";
    public const string NoMajority = "no-majority";
    public const string DiskUnconfirmed = "disk-unconfirmed";
    public const string NotReached = "not-reached";
    public const string OlderNodes = "older-nodes";
    public const string Stopping = "stopping";
    public const string DiskHangs = "disk-hangs";
    public const string DiskFailed = "disk-failed";
    public const string DisksFull = "disks-full";
    public const string RestoreUnfinished = "restore-unfinished";
    public const string VoterChangeWaiting = "voter-change-waiting";
    public const string NoAddress = "no-address";
    public const string ReplicasDiffer = "replicas-differ";
    public const string ManyRetries = "many-retries";
    public const string LoopFailed = "loop-failed";
    public const string ClocksDiffer = "clocks-differ";
    public const string SiloRefused = "silo-refused";
    public const string MembershipUnavailable = "membership-unavailable";

    // A node that is still opening its store has no status, and sends these with a 503.
    public const string Converting = "converting";
    public const string Restoring = "restoring";
}
