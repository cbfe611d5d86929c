using System.Collections.Immutable;
using Orleans.Runtime;

namespace OrleansKv.Cluster.Tests.Support;

/// <summary>
/// The membership as one silo's placement sees it: all of it or a part, as during a partition or a
/// change of membership that one silo has heard of and another has not.
/// </summary>
internal sealed class PartialView(IClusterMembershipService truth) : IClusterMembershipService
{
    /// <summary>One reference: readers cache by version, and would keep an old view that had the new number.</summary>
    private volatile View _view = new([], 0);

    /// <summary>Each change of the view makes a new version, which also sorts after every true one.</summary>
    public ClusterMembershipSnapshot CurrentSnapshot
    {
        get
        {
            var (current, (hidden, changes)) = (truth.CurrentSnapshot, _view);
            if (changes == 0) return current;
            var unseen = current.Members.Where(m => hidden.Contains(m.Value.Name)).Select(m => m.Key);
            return new(current.Members.RemoveRange(unseen), new((changes << 32) + current.Version.Value));
        }
    }

    public IAsyncEnumerable<ClusterMembershipSnapshot> MembershipUpdates => truth.MembershipUpdates;

    public void Hide(params IEnumerable<NodeId> nodes) =>
        _view = new([.. nodes.Select(n => n.ToString())], _view.Changes + 1);

    public ValueTask Refresh(MembershipVersion minimumVersion, CancellationToken cancellationToken) =>
        truth.Refresh(minimumVersion, cancellationToken);

    public Task<bool> TryKill(SiloAddress siloAddress) => truth.TryKill(siloAddress);

    private sealed record View(ImmutableHashSet<string> Hidden, long Changes);
}
