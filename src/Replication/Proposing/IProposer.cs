using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Proposing;

/// <summary>Runs operations through consensus. An implementation serves either one key or all keys.</summary>
internal interface IProposer
{
    /// <summary>Carries out a command. With null instead of a command, reads the chosen entry.</summary>
    Task<Proposed> ProposeAsync(Key key, KeyCommand? command, Deadline deadline);
}
