using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Client;
using OrleansKv.Embedded;

namespace OrleansKv.Engine.Tests.FrontEnds;

/// <summary>An embedded client has no other node at which it could resume a watch (rule R143).</summary>
[Collection(nameof(FrontEndNode))]
public sealed class EmbeddedWatchTests(FrontEndNode node)
{
    [Fact]
    public async Task A_watch_reports_a_stall_resumes_after_it_and_ends_with_its_node()
    {
        var stalling = new StallingNode(node);
        using var engine = stalling.Engine;
        var client = new LocalClient(stalling, "shop", NullLogger.Instance, TimeProvider.System, new(1));
        var events = new List<string>();
        await Assert.ThrowsAsync<StoreUnavailableException>(async () =>
        {
            await foreach (var one in client.WatchAsync("", new() { ReportConnection = true }))
                events.Add(one.GetType().Name);
        }).Soon();
        Assert.Equal(["Ready", "Disconnected", "Reconnected", "Synced"], events);
        Assert.Equal([null, "first", "first"], stalling.Tokens);
    }

    /// <summary>Ends its first watch, refuses the second, and stops after the third.</summary>
    private sealed class StallingNode(FrontEndNode real) : ILocalEngine, IWatchable
    {
        public List<string?> Tokens { get; } = [];

        public StoreEngine Engine => field ??= new(real.Store, this, real.Engine.Ids, new(), real.Engine.Time);

        public ClusterStatus Status => real.Status;

        public bool IsStranded => false;

        public bool IsClosed => Tokens.Count == 3;

        public ValueTask<WatchOpening> WatchAsync(WatchQuery query, CancellationToken cancellationToken)
        {
            Tokens.Add(query.Token);
            if (Tokens.Count == 2) return new(new WatchOpening.Unavailable("The disk hangs."));
            WatchEvent[] events = [Tokens.Count == 1 ? new(WatchKind.Ready, "first") : new(WatchKind.Synced, "last")];
            return new(new WatchOpening.Opened(events.ToAsyncEnumerable()));
        }
    }
}
