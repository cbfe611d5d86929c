namespace OrleansKv.Simulation.Mutants;

/// <summary>
/// The seeds that caught the controls which none of the first two seeds catches, as the report of a run names them.
/// They are tried first; when the simulation has changed since, and they show nothing any more, the search goes
/// through all.
/// </summary>
internal static class KnownSeeds
{
    private static readonly Dictionary<string, int> ByControl = new()
    {
        ["a share term promises only absent keys"] = 10989,
        ["a term that began a key outlives its deletion"] = 4065,
        ["a read treats a known entry as absent beside a newer one"] = 1648,
        ["there is no boot number"] = 1607,
        ["a repeated clear increments the epoch again"] = 1235,
        ["the revision floors of a share term's majority are not asked"] = 1124,
        ["an accept of an older epoch is stored"] = 1110,
        ["a clear reads the epochs before it raises the floor"] = 728,
        ["a read of a newer epoch is answered before the epoch is stored"] = 670,
        ["a clear that was missed is not delivered"] = 601,
        ["absent is answered although the expiry was not committed"] = 487,
        ["a share term counts before its peer was examined"] = 378,
        ["a node announces two clusters at the same time"] = 330,
        ["a listing shows a clear that no majority knows"] = 307,
        ["a newer epoch is answered but not stored"] = 190,
        ["a share term is used for keys of other shares"] = 170,
        ["all new keys of a share have one term"] = 164,
        ["catch-up moves on though a record was not fetched"] = 163,
        ["two proposers resume one parked term"] = 135,
        ["a new key is begun twice under a share term"] = 130,
        ["a row is erased although it changed"] = 108,
        ["a deletion is skipped before it is chosen"] = 103,
        ["the progress of a watermark is taken after the feed was read"] = 95,
        ["answers of a start count before it is stored"] = 91,
        ["a deleted key is taken for a new one"] = 79,
        ["a lookup takes another request for this one"] = 76,
        ["a tombstone and an erased row are equal"] = 75,
        ["a reader's clock expires a value by itself"] = 74,
        ["a clear or a listing asks one replica"] = 68,
        ["a cached entry is relabeled with the new epoch"] = 66,
        ["a repair trusts one replica"] = 50,
        ["a higher promise at a minority is ignored"] = 42,
        ["a share term promises nothing"] = 38,
        ["a watcher does not notice that a deletion was erased"] = 36,
        ["a value that is stored during a proof is skipped"] = 29,
        ["one node's view forms a cluster"] = 28,
        ["the next seq of an unresolved term"] = 24,
        ["the same ballot is sent again under the new epoch"] = 24,
        ["a clear, repeated, installs one epoch more"] = 23,
        ["the age of a repeat has no slack"] = 21,
        ["the time of a dropped id is forgotten"] = 21,
        ["a change that expires a value on its way asks no other clock"] = 20,
        ["a condition that held for an overdue value, which its batch replaced, has failed"] = 19,
        ["a tombstone is erased once a majority holds it"] = 18,
        ["the change number that was seen is not durable"] = 18,
        ["an older boot number is accepted"] = 16,
        ["a retry gets the current value instead of the one that was returned"] = 15,
        ["an append replaces the value"] = 15,
        ["a retried increment gets the current sum"] = 13,
        ["an absent key answers its floor as accepted"] = 13,
        ["an erased row's revision is forgotten"] = 13,
        ["a change is repeated although a clear took the ids"] = 12,
        ["a lost disk votes"] = 12,
        ["a reader's clock expires a value"] = 12,
        ["a repeat whose id is not found is applied"] = 12,
        ["catch-up moves on before it looks"] = 12,
        ["a promise reports the floor only for an absent key"] = 11,
        ["a listing shows system keys"] = 10,
        ["a row is overwritten unread although a higher ballot was promised"] = 10,
        ["a sweep erases system keys"] = 10,
        ["among random transactions, a get ignores a lock"] = 10,
        ["a term is resumed although its last accept may not be chosen"] = 9,
        ["a retried increment adds again"] = 8,
        ["a retry with If-None-Match: * is considered safe outside its window"] = 8,
        ["the first accepted entry is adopted, not the highest"] = 7,
        ["a condition on the value holds for every value"] = 6,
        ["a result without proof after a prepare"] = 6,
        ["a retried append is applied again"] = 6,
        ["a busy proposer parks its term"] = 5,
        ["a change that was sent is also carried out by another node"] = 5,
        ["a confirm right after a prepare"] = 5,
        ["a copy with the same boot number is accepted"] = 5,
        ["ids are trusted although pushed out"] = 5,
        ["one clock decides what has expired"] = 5,
        ["since may equal the lowest revision"] = 5,
        ["a value that is returned is not deleted"] = 4,
        ["among random transactions, a change ignores a lock"] = 4,
        ["ids are not looked up"] = 4,
        ["the lookup sees the batch's start"] = 4,
        ["a read takes the newest of a majority with unequal ballots"] = 3,
        ["an erased row's promise is forgotten"] = 3,
        ["half a batch counts after a crash"] = 3,
        ["two proposers of one process draw one counter"] = 3,
    };

    /// <summary>The seeds that may catch it, in the order in which they are tried.</summary>
    public static IEnumerable<int> Of(Mutant mutant)
    {
        var all = Enumerable.Range(1, mutant.Seeds);
        return ByControl.TryGetValue(mutant.Name, out var known) ? all.Prepend(known) : all;
    }
}
