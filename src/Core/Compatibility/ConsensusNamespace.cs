namespace OrleansKv.Consensus;

/// <summary>
/// Programs of the first release import this namespace for <see cref="Condition"/> and <see cref="Change"/>, and a
/// namespace exists only while it has a type.
/// </summary>
internal static class ConsensusNamespace;
