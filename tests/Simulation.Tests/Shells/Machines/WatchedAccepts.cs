using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Simulation.Shells;

/// <summary>Shows the witness the accepts of a bulk round as if each had been sent alone.</summary>
internal static class WatchedAccepts
{
    public static IEnumerable<(PeerRequest.Protocol Accept, Reply Vote)> Of(PeerRequest request, PeerReply answer) =>
        (request, answer) is (PeerRequest.Accepts asked, PeerReply.Accepts told)
            ? asked.All
                .Select(accept => new PeerRequest.Protocol(accept) { ConfigurationEpoch = asked.ConfigurationEpoch })
                .Zip(told.All)
            : [];
}
