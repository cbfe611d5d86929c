namespace OrleansKv.Consensus;

/// <summary>
/// A placeholder type that keeps this namespace in existence, because programs written for the first release import it
/// for <see cref="Condition"/> and <see cref="Change"/>.
/// </summary>
internal static class ConsensusNamespace;
