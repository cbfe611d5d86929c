using OrleansKv.Consensus;
using OrleansKv.Replication.Hosts;

namespace OrleansKv.Replication.Watching;

/// <summary>A watch resumes at A from before a deletion whose row A has never removed by itself (rule R119).</summary>
public sealed class PartialErasureTests : IAsyncLifetime
{
    private static readonly Key Deleted = Key.From("old");

    private HostCluster _cluster = null!;
    private Register _blank = null!;
    private string _token = "";

    public async Task InitializeAsync()
    {
        _cluster = await HostCluster.FormedAsync(HostCluster.Undisturbed, "A", "B", "C");
        await using (var watch = await Follower.StartAsync(_cluster["A"]))
        {
            await _cluster.SetAsync("A", Deleted.Text, "1");
            await watch.SeesAsync("old=1");
            _token = watch.Token;
        }
        await _cluster.DeleteAsync("A", Deleted.Text);
        await _cluster.ReplicatedAsync(Deleted.Text);
        var row = _cluster["A"].Replica.Store.Read(Deleted)!;
        var (ballot, entry) = (row.Promised with { Counter = row.Promised.Counter + 1 }, row.Entry!);
        var absent = Entry.Unwritten(entry.Epoch, entry.Revision);
        _blank = new(ballot, ballot, absent with { Revision = entry.Revision + 1 });
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_deletion_that_a_promise_has_replaced_causes_a_resync()
    {
        await StoreAsync(new(_blank.Promised, Ballot.None, null), "A", "B", "C");
        await AssertResyncAsync();
    }

    [Theory]
    [InlineData(false, "A B C"), InlineData(false, "B C"), InlineData(true, "A B C"), InlineData(true, "B C")]
    public async Task So_does_one_that_a_blank_has_replaced(bool isAfterLostWrite, string nodes)
    {
        var row = _cluster["A"].Replica.Store.Read(Deleted)!;
        var lost = row.Entry! with { Revision = row.Entry.Revision + 1, Value = new("2"u8.ToArray(), Value.Json) };
        if (isAfterLostWrite) await StoreAsync(new(row.Promised.Next(), row.Promised.Next(), lost), "A");
        await StoreAsync(_blank, nodes.Split(' '));
        await AssertResyncAsync();
    }

    /// <summary>A alone accepts a write that began from the absent key, and the blank is chosen instead.</summary>
    [Theory]
    [InlineData(true, 1), InlineData(false, Limits.AppliedChanges)]
    public async Task So_does_one_that_writes_which_were_never_chosen_have_replaced(bool isAfterLostWrite, int changes)
    {
        var row = _cluster["A"].Replica.Store.Read(Deleted)!;
        var ballot = row.Promised.Next();
        if (isAfterLostWrite) await StoreAsync(new(ballot, ballot, After(row.Entry!, 1)), "A");
        ballot = ballot.Next();
        var absent = Entry.Unwritten(row.Entry!.Epoch, row.Entry.Revision);
        await StoreAsync(new(ballot, ballot, After(absent, changes)), "A");
        await StoreAsync(_blank, "A", "B", "C");
        await AssertResyncAsync();

        Entry After(Entry start, int puts) => Batch.Apply(start, Enumerable.Range(0, puts).Select(_ =>
            new Proposal(
                new ChangeAttempt(Change.Set(_cluster["A"].Ids.Next(), Value.FromText("2"))) { LastSentBy = new(1) },
                0))).Entry;
    }

    private async Task AssertResyncAsync()
    {
        await using var again = await Follower.StartAsync(_cluster["A"], token: _token);
        await again.SeesAsync("Synced");
        Assert.Equal(["Resync", "Synced"], again.Delivered);
    }

    private Task StoreAsync(Register row, params string[] nodes) =>
        Task.WhenAll(nodes.Select(node => _cluster[node].Replica.AmendAsync(batch => batch.Rows[Deleted] = row)));
}
