using System.Diagnostics.CodeAnalysis;

namespace OrleansKv.Consensus;

/// <summary>
/// Checks the protocol's invariants where state changes, in every build: a bug must throw before its result reaches a
/// disk or a peer.
/// </summary>
internal static class Invariant
{
    public static void Check(bool holds, string rule)
    {
        if (!holds) Fail(rule);
    }

    [DoesNotReturn]
    private static void Fail(string rule) =>
        throw new InvalidOperationException($"An invariant of the protocol is broken: {rule}.");
}
