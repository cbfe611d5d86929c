using OrleansKv.Consensus;

namespace OrleansKv.Replication.Peers;

/// <summary>
/// The allow list of requests that a voter answers for a non-voter (rule R172). A non-voter's disk may have diverged,
/// like a copy that ran in another cluster, so nothing that it stores may reach a voter's state. It may only do what a
/// client can do.
/// </summary>
internal static class NonVoterRequests
{
    /// <param name="clearEpoch">The clear epoch of the receiving replica.</param>
    public static bool IsAllowed(PeerRequest request, long clearEpoch) => request switch
    {
        // A replica adopts a higher clear epoch from any request, which deletes all its keys (rule R22).
        PeerRequest.Protocol { Request: Request.Read read } => read.Epoch <= clearEpoch,
        PeerRequest.GrainRead get => get.Read.Epoch <= clearEpoch,

        // These only read. Excluded are snapshot pages, which belong to a backup, and seals, which are promises.
        PeerRequest.Ping or PeerRequest.Protocol { Request: Request.AskEpoch } or PeerRequest.Recall => true,
        PeerRequest.Scan or PeerRequest.Rows or PeerRequest.Ballots or PeerRequest.Count or PeerRequest.Census => true,
        PeerRequest.Page { Snapshot: 0 } or PeerRequest.Heads { Seal: null } => true,

        // Client requests, which the voter decides by its own state. An emptied node asks for its own replacement.
        PeerRequest.Forward or PeerRequest.ForwardStep { Step: null or LockStep.Purge } => true,
        PeerRequest.ForwardMany or PeerRequest.Next or PeerRequest.Message or PeerRequest.ChangeVoters => true,
        _ => false,
    };
}
