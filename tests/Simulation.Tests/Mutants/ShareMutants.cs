using OrleansKv.Consensus;
using OrleansKv.Simulation.Shares;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of rules R56 to R58 and R122: a key begins although something may be known of it.</summary>
internal static class ShareMutants
{
    /// <summary>Simulated step by step.</summary>
    public static IEnumerable<Mutant> All => Written.Select(m => m with { Check = typeof(ShareWalk).FullName! });

    /// <summary>Simulated as whole hosts.</summary>
    public static IEnumerable<Mutant> OfHosts => new Mutant[]
    {
        new("a key of an application begins in the clear epoch of the share term", 1, new Edit(
            typeof(ShareTerm), "TryClaim", "ClearEpochs.Of(key, epoch)", "epoch"))
        {
            Theme = "AnApplicationsKeyNeedsNoPrepare",
        },
        new("a replica can be downgraded after it has promised a whole share", 1, new Edit(
            typeof(Replication.Replicas.Replica), "LevelOf", "FeatureLevel.ApplicationShares", "FeatureLevel.First"))
        {
            Theme = "AWholeShareRaisesTheLevel",
        },
    }.Select(m => m with { Check = typeof(ShareScenarios).FullName! });

    private static IEnumerable<Mutant> Written =>
    [
        new("a share term promises only absent keys", 20_000, new Edit(
            typeof(Acceptor), "Promised",
            "return row?.Entry is { IsTombstone: false } entry && entry.Epoch == state.Epoch",
            "return row is not null")),
        new("a share term promises nothing", 2000, new Edit(
            typeof(SharePromises), "Of", "Ballot.None : Of(owner);", "Ballot.None : Ballot.None;")),
        new("a share term counts before its peer was examined", 2000, new Edit(
            typeof(ShareNode), "SettleShare", "!isCopied ||", "")),
        new("a new key is begun twice under a share term", 2000, new Edit(
            typeof(ShareTerm), "TryClaim", "return _claimed.Add(key) ?", "return _claimed.Add(key) || _keys > 0 ?")),
        new("all new keys of a share have one term", 2000, new Edit(
            typeof(ShareTerm), "TryClaim", "term.TermOfKey(++_keys)", "term.TermOfKey(1)")),
        new("a term that began a key outlives its deletion", 20_000, new Edit(
            typeof(Proposer), "Begin", "|| (_ballot.IsOfNewKey && _chosen.IsTombstone)", "")),
        new("a share term is used for keys of other shares", 2000, new Edit(
            typeof(ShareTerm), "TryClaim", "|| OwnerOf(key) != term.Node", "")),
        new("the revision floors of a share term's majority are not asked", 2000, new Edit(
            typeof(ShareTerm), "TryClaim", "configuration, revision)", "configuration, 0)")),
        new("a deleted key is taken for a new one", 2000, new Edit(
            typeof(ShareProposer), "ShareProposer", "if (node.Read(key) is not null)",
            "if (node.Read(key) is { Entry.IsTombstone: false })")),
        new("a share term promises nothing for the keys of applications", 2000, new Edit(
            typeof(SharePromises), "Of", "key.IsVital", "key.IsSystem"))
        {
            Theme = ShareWalk.Upgrade,
        },
        new("a share term of an older version begins keys of applications", 2000, new Edit(
            typeof(ShareTerm), "OwnerOf", "(CoversApplications ? key.IsVital : key.IsSystem)", "key.IsVital"))
        {
            Theme = ShareWalk.Upgrade,
        },
    ];
}
