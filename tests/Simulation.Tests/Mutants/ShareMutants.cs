using OrleansKv.Consensus;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.ShareTerms;
using OrleansKv.Simulation.Shares;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of share terms: a key is claimed although its node may not know its last entry.</summary>
internal static class ShareMutants
{
    /// <summary>Simulated step by step.</summary>
    public static IEnumerable<Mutant> All => Written.Select(m => m with { Check = typeof(ShareWalk).FullName! });

    /// <summary>Simulated as whole hosts.</summary>
    public static IEnumerable<Mutant> OfHosts => new Mutant[]
    {
        new("a key of an application begins in the clear epoch of the share term", 1, new Edit(
            typeof(ShareClaim), "Epoch", "ClearEpochs.Of(key, share.Request.Epoch)", "share.Request.Epoch"))
        {
            Theme = "AnApplicationsKeyNeedsNoPrepare",
        },
        new("bulk work does not wait for a share term", 1, new Edit(
            typeof(BulkChanges), "RunAsync", "await share.AwaitTermAsync(deadline);", ""))
        {
            Theme = "BulkWorkWaitsForTheNextShareTerm",
        },
        new("the own replica does not promise a share term", 1, new Edit(
            typeof(SharePreparer), "TryPrepareAsync",
            "if (!await PromisesAsync(replicas.Links[0], request)) return null;", ""))
        {
            Theme = "ALateAcceptIsRefusedByTheOwner",
        },
        new("a share term is used before its node has examined a peer", 1, new Edit(
            typeof(SharePreparer), "PromiseAndCopyAsync", "!await copy.AwaitCopyAsync(cancellation)", "copy is null"))
        {
            Theme = "AnOwnerBuildsOnAWriteThatItMissed",
        },
        new("a peer is examined before it has erased its cleared rows", 1, new Edit(
            typeof(SharePreparer), "PromiseAndCopyAsync", "if (await PointAsync(link, request) is null) return null;",
            ""))
        {
            Theme = "AClearedRowIsOverwrittenAfterTheCopy",
        },
        new("the refusal of one key ends a share term", 1, new Edit(
            typeof(SharePreparer), "IsOutrankedAsync", "share.IsDoubted = false; return false;", "return true;"))
        {
            Theme = "ARivalForOneKeyLeavesTheShareTerm",
        },
        new("a share term is below the ballots of its node's rows", 1, new Edit(
            typeof(SharePreparer), "NextRequest",
            "terms.Observe(store.HighestOfAll?.Ballot ?? Ballot.None);", ""))
        {
            Theme = "AKeyWithAValueNeedsNoPrepareAfterARestart",
        },
        new("a claim keeps the ids of a row that may not be chosen", 1, new Edit(
            typeof(Proposer), "Adopt", "_isPrepared = true;", "(_isPrepared, _chosen) = (true, own.Entry);"))
        {
            Theme = "AClaimOfABusyKeyBeginsWithTheIdentity",
        },
    }.Select(m => m with { Check = typeof(ShareScenarios).FullName! });

    private static IEnumerable<Mutant> Written =>
    [
        .. OfNewKeys.Select(mutant => mutant with { Theme = ShareWalk.NewKeys }),
        new("a share term promises nothing for the keys of applications", 1000, new Edit(
            typeof(SharePromises), "Of", "key.IsClusterMetadata", "key.IsSystem"))
        {
            Theme = ShareWalk.OfApplications,
        },
        new("a whole share promises nothing for a key with a value", 1000, new Edit(
            typeof(SharePromises), "Of", "(hasValue && !Whole.Contains(owner))", "hasValue")),
        new("an entry that the own replica refuses counts as examined", 1000, new Edit(
            typeof(ShareNode), "CatchUp", "Repair(key); return;", "")),
        new("a row is read before its key is claimed", 1000, new Edit(
            typeof(ShareProposer), "Begin",
            "var claim = node.Share?.TryClaim(key, node); walk.Later(() => Begin(change, claim, node.Read(key)));",
            "var row = node.Read(key); walk.Later(() => Begin(change, node.Share?.TryClaim(key, node), row));")),
        new("a claim ends before the own replica has stored it", 1000, new Edit(
            typeof(ShareClaim), "GiveUp", "if (_mayEnd) share.End(key);", "share.End(key);")),
        new("a claim ends once its first accept is stored", 1000, new Edit(
            typeof(ShareClaim), "Sent", "round), false);", "round), _rounds.First != 0);")),
        new("a claim ends while its proposer holds the term", 1000, new Edit(
            typeof(ShareClaim), "Answered", "_mayEnd && _isGivenUp", "_mayEnd")),
        new("the term of a claim is resumed without a claim", 1000, new Edit(
            typeof(Proposer), "Park", "&& Claim is null", "")),
    ];

    private static IEnumerable<Mutant> OfNewKeys =>
    [
        new("a share term promises nothing", 1000, new Edit(
            typeof(SharePromises), "Of", "Ballot.None : Of(owner);", "Ballot.None : Ballot.None;")),
        new("a new key is begun twice under a share term", 1000, new Edit(
            typeof(ShareTerm), "TryClaim", "return _claimed.Add(key) ?", "return _claimed.Add(key) || _claims > 0 ?")),
        new("a share term is used for keys of other shares", 1000, new Edit(
            typeof(ShareTerm), "TryClaim", "|| OwnerOf(key) != request.Ballot.Node", "")),
    ];
}
