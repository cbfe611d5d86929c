using OrleansKv.Consensus;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// The other replicas have erased a deletion, and a proposer that found nothing there writes a blank entry over the
/// last copy (rule R119). Too rare an order for a seed.
/// </summary>
internal static class BlankScenario
{
    /// <returns>Null if the replica notes the erasure, which a watch that resumes must learn.</returns>
    public static string? Check(int seed) => Play(TransactionScript.Plan with { Seed = seed }, s =>
    {
        s.World.HidesChanges = true;
        s.Put(s.X, 1);
        var next = s.Put(s.X, null) + 1;
        s.Pass(20);
        var deletion = s.B.Disk.Content.LastChange;
        s.Deliver(new Request.Accept(s.X, 1, new(999, s.C.Id, 1, 1), new(1, next, null, 0, next, [])), s.B);
        Expect(deletion, s.B.Disk.Content.ErasedUpTo, "the change up to which deletions are erased");
    });
}
