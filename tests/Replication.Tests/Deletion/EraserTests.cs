using OrleansKv.Consensus;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Support;

namespace OrleansKv.Replication.Deletion;

public sealed class EraserTests : IDisposable
{
    private static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(ThreeReplicas.Grace);

    private readonly ThreeReplicas _three = new();
    private readonly TombstoneEraser _tombstones;
    private readonly Eraser _eraser;

    public EraserTests()
    {
        _tombstones = new(_three.Replicas, _three.Terms, _three.Maintenance);
        _eraser = new(_three.Own, _tombstones, _three.Self, _three.Terms, _three.Clock);
    }

    public void Dispose() => _three.Dispose();

    [Fact]
    public async Task A_tombstone_that_all_voters_hold_is_erased_after_the_grace_period_and_not_before()
    {
        var key = await DeletedAsync();
        await WalkAsync();
        _three.Time.Advance(Grace / 4);
        await WalkAsync();
        Assert.NotNull(_three.Row(0, key));
        _three.Time.Advance(Grace);
        await WalkAsync();
        Assert.All(Enumerable.Range(0, 3), replica => Assert.Null(_three.Row(replica, key)));
    }

    /// <summary>The tombstone has the id of the delete. Without it, a retry would delete the next value.</summary>
    [Fact]
    public async Task An_old_key_that_is_deleted_while_others_are_erased_keeps_its_tombstone()
    {
        for (var i = 0; i < 20; i++) await DeleteAsync(Kept($"old{i}-"));
        var key = Kept("k");
        await _three.SetAsync(key);
        await _three.ConvergeAsync(key);
        await WalkAsync();
        _three.Time.Advance(Grace);

        _three.Delay(2);
        var walking = WalkAsync();
        await _three.DeleteAsync(key);
        _three.Mend(2);
        await walking;

        Assert.True(_three.Row(0, key)?.Entry?.IsTombstone);
    }

    [Fact]
    public async Task A_tombstone_is_kept_while_one_voter_is_unreachable()
    {
        var key = await DeletedAsync();
        _three.Cut(2);
        await WalkAfterGraceAsync();
        Assert.NotNull(_three.Row(0, key));
        Assert.Equal(_three.Own.LastChange, _eraser.Backlog);

        _three.Mend(2);
        await WalkAsync();
        Assert.Null(_three.Row(0, key));
        Assert.Equal(0, _eraser.Backlog);
    }

    [Fact]
    public async Task A_tombstone_is_kept_until_it_has_replaced_the_older_value_of_a_voter()
    {
        var key = Kept("k");
        await _three.SetAsync(key);
        await _three.ConvergeAsync(key);
        _three.Cut(2);
        await _three.DeleteAsync(key);
        _three.Mend(2);
        await WalkAfterGraceAsync();
        Assert.NotNull(_three.Row(0, key));
        Assert.False(_three.Row(2, key)!.Entry!.IsTombstone);

        _three.Time.Advance(TimeSpan.FromMilliseconds(_three.Clock.Timing.Round));
        await WalkAsync();
        Assert.All(Enumerable.Range(0, 3), replica => Assert.Null(_three.Row(replica, key)));
    }

    [Fact]
    public async Task A_live_value_is_kept()
    {
        var key = Kept("k");
        await _three.SetAsync(key);
        await _three.ConvergeAsync(key);
        await WalkAfterGraceAsync();
        Assert.NotNull(_three.Row(0, key));
    }

    [Fact]
    public async Task A_key_that_was_erased_starts_above_its_last_revision()
    {
        var key = await DeletedAsync();
        var before = _three.Row(0, key)!.Entry!.Revision;
        await WalkAfterGraceAsync();
        var created = Assert.IsType<Outcome.Committed>(await _three.SetAsync(key));
        Assert.True(created.Revision > before);
        Assert.True(created.Created);
    }

    [Fact]
    public async Task Tombstones_of_another_voter_are_left_to_it_until_they_are_overdue()
    {
        var keys = Enumerable.Range(0, 100).Select(n => Key.From($"k{n}"));
        var key = keys.First(k => !_tombstones.IsResponsible(k));
        await DeleteAsync(key);
        await WalkAfterGraceAsync();
        Assert.NotNull(_three.Row(0, key));
        _three.Time.Advance(Grace / 10);
        await WalkAfterGraceAsync();
        Assert.Null(_three.Row(0, key));
    }

    [Fact]
    public async Task Cleared_rows_are_erased_immediately_and_without_the_other_replicas()
    {
        var key = Kept("k");
        await _three.SetAsync(key);
        await _three.ConvergeAsync(key);
        Assert.True(await Majority.InstallAsync(_three.Replicas, 2));
        await _three.SetAsync(Kept("later"));
        _three.Cut(1);
        _three.Cut(2);
        var cleared = new ClearedRowEraser(_three.Own, _three.Replicas, _three.Terms);
        while (await cleared.WalkAsync())
        {
            // Page by page.
        }
        Assert.Null(_three.Row(0, key));
        Assert.NotNull(_three.Row(0, Kept("later")));
    }

    /// <summary>
    /// A prepare stores the cleared entry again, under a newer change. Others rely on it that none is left (rule R58).
    /// </summary>
    [Fact]
    public async Task A_cleared_row_that_was_promised_during_the_walk_is_erased_too()
    {
        const int Rows = 2000; // two pages
        var ballot = new Ballot(1, new(1), 1, 1);
        for (var i = 0; i < Rows; i++) await AcceptAsync($"old{i}", ballot, epoch: 1);
        await _three.HandleAsync(0, new Request.InstallEpoch(2));
        var cleared = new ClearedRowEraser(_three.Own, _three.Replicas, _three.Terms);
        Assert.True(await cleared.WalkAsync());
        await AcceptAsync("new", ballot, epoch: 2);
        var last = Key.From($"old{Rows - 1}");
        await _three.HandleAsync(0, new Request.Prepare(last, 2, new(9, new(2), 1, 0)));
        while (!cleared.IsDone) await cleared.WalkAsync();
        Assert.Null(_three.Row(0, last));
        Assert.Equal(1, _three.Own.Count);
    }

    private async Task AcceptAsync(string key, Ballot ballot, long epoch)
    {
        var entry = new Entry(epoch, 1, new(new byte[] { 1 }, Value.Binary), 0, 0, []);
        var reply = await _three.HandleAsync(0, new Request.Accept(Key.From(key), epoch, ballot, entry));
        Assert.Equal(Reply.Acceptance.Instance, reply);
    }

    private async Task<Key> DeletedAsync()
    {
        var key = Kept("k");
        await DeleteAsync(key);
        return key;
    }

    private async Task DeleteAsync(Key key)
    {
        await _three.SetAsync(key);
        await _three.DeleteAsync(key);
        await _three.ConvergeAsync(key);
    }

    /// <summary>A key for which the first replica is responsible.</summary>
    private Key Kept(string name) =>
        Enumerable.Range(0, 100).Select(n => Key.From($"{name}{n}")).First(_tombstones.IsResponsible);

    private async Task WalkAfterGraceAsync()
    {
        await WalkAsync();
        _three.Time.Advance(Grace);
        await WalkAsync();
    }

    private async Task WalkAsync()
    {
        while (await _eraser.StepAsync())
        {
            // Page by page.
        }
    }
}
