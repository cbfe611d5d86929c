using OrleansKv.Providers.Membership;

namespace OrleansKv.Providers.Tests;

/// <summary>The 27 guarantees of Orleans' test kit for membership tables, by their numbers there.</summary>
public sealed class MembershipTests(StoreCluster cluster) : ProviderTest(cluster)
{
    private static readonly DateTime Start = new(2025, 1, 2, 3, 4, 5, DateTimeKind.Utc);
    private static readonly DateTime Later = Start.AddHours(1);

    private IMembershipTable A => field ??= Table();

    private IMembershipTable B => field ??= Table();

    /// <summary>A cluster whose id begins with that of the first.</summary>
    private IMembershipTable Other => field ??= Table("blue/members");

    /// <remarks>1 to 4, 9.</remarks>
    [Fact]
    public async Task Each_insert_and_update_raises_the_version_by_one_and_changes_only_its_row()
    {
        var (first, second) = (Entry(1), Entry(2));
        var versions = new List<TableVersion> { (await B.ReadAllAsync()).Version };
        await CommitAsync(A, first, first);
        await CommitAsync(B, second, first, second);
        first.AddSuspector(Silo(2), Later);
        await CommitAsync(B, first, first, second);
        (first.Status, first.SuspectTimes) = (SiloStatus.Stopping, null);
        await CommitAsync(A, first, first, second);
        Assert.Equal([0, 1, 2, 3, 4], versions.Select(version => version.Version));
        Assert.Equal(5, versions.DistinctBy(version => version.VersionEtag).Count());

        async Task CommitAsync(IMembershipTable table, MembershipEntry entry, params MembershipEntry[] expected)
        {
            await WriteAsync(table, entry);
            var read = await A.ReadAllAsync();
            Assert.Equal(Show(read), Show(await B.ReadAllAsync()));
            Assert.Equal(expected.Select(Show), read.Members.Select(row => Show(row.Item1)).Order());
            versions.Add(read.Version);
        }
    }

    /// <remarks>6 to 8.</remarks>
    [Fact]
    public async Task A_heartbeat_is_one_blind_write_and_leaves_what_was_read_before_valid()
    {
        await WriteAsync(A, Entry(1));
        foreach (var change in new Action<MembershipEntry>[] { Suspect, row => row.Status = SiloStatus.Dead })
        {
            var before = await A.ReadAllAsync();
            Cluster.Requests.Clear();
            await BeatAsync(Silo(1), Later);
            await Store().Client.GetStatusAsync(); // as every client does in the background, at any moment
            var request = Assert.Single(Cluster.Requests);
            Assert.Equal(("PUT", false), (request.Method, request.IsConditional));
            var after = await A.ReadAllAsync();
            Assert.Equal((Show(before), Later), (Show(after), after.Members[0].Item1.IAmAliveTime));
            var (entry, etag) = before.Members[0];
            change(entry);
            Assert.True(await A.UpdateRowAsync(entry, etag, before.Version.Next()));
        }

        static void Suspect(MembershipEntry row) => row.AddSuspector(Silo(2), Later);
    }

    /// <remarks>10 to 14.</remarks>
    [Fact]
    public async Task A_stale_version_or_row_a_duplicate_and_a_missing_row_are_refused_and_change_nothing()
    {
        await WriteAsync(A, Entry(1));
        var stale = await A.ReadAllAsync();
        await WriteAsync(B, Entry(1, SiloStatus.Stopping));
        var now = await A.ReadAllAsync();
        var (dead, next, etag) = (Entry(1, SiloStatus.Dead), now.Version.Next(), now.Members[0].Item2);
        Assert.False(await A.InsertRowAsync(Entry(2), stale.Version.Next()));
        Assert.False(await A.UpdateRowAsync(dead, etag, stale.Version.Next()));
        Assert.False(await A.UpdateRowAsync(dead, stale.Members[0].Item2, next));
        Assert.False(await A.InsertRowAsync(dead, next));
        Assert.False(await A.UpdateRowAsync(Entry(2), etag, next));
        Assert.Equal(Show(now), Show(await B.ReadAllAsync()));
    }

    /// <remarks>15.</remarks>
    [Fact]
    public async Task A_row_is_read_alone_as_in_the_whole_table_with_few_rows_and_with_many()
    {
        for (var generation = 1; generation <= 10; generation++)
        {
            var entry = Entry(generation / 2);
            entry.SiloAddress = Silo(generation / 2, generation);
            await WriteAsync(A, entry);
            await BeatAsync(entry.SiloAddress, Later);
            var (all, one) = (await A.ReadAllAsync(), await B.ReadRowAsync(entry.SiloAddress));
            Assert.Equal(generation, all.Members.Count);
            Assert.Equal(Show(new MembershipTableData(all.TryGet(entry.SiloAddress)!, all.Version)), Show(one));
            Assert.Equal(Later, all.TryGet(entry.SiloAddress)!.Item1.IAmAliveTime);
        }
        var absent = await B.ReadRowAsync(Silo(1, 99));
        Assert.Equal((0, 10), (absent.Members.Count, absent.Version.Version));
    }

    /// <remarks>16 to 19.</remarks>
    [Fact]
    public async Task Objects_that_were_written_or_read_are_not_shared_with_the_table()
    {
        var entry = Entry(1);
        for (var i = 0; i < 2; i++)
        {
            await WriteAsync(A, entry);
            var expected = Show(await B.ReadAllAsync());
            MembershipEntry[] objects =
                [entry, (await A.ReadAllAsync()).Members[0].Item1, (await A.ReadRowAsync(Silo(1))).Members[0].Item1];
            foreach (var shared in objects)
            {
                shared.HostName += "!";
                shared.AddSuspector(Silo(9 + i), Later);
            }
            Assert.Equal(expected, Show(await A.ReadAllAsync()));
        }
        var kept = await A.ReadAllAsync();
        var text = Show(kept);
        await WriteAsync(A, Entry(1, SiloStatus.Dead));
        Assert.Equal(text, Show(kept));
    }

    /// <remarks>20.</remarks>
    [Fact]
    public async Task Of_updates_of_different_rows_at_one_version_exactly_one_succeeds()
    {
        for (var i = 0; i < 4; i++) await WriteAsync(A, Entry(i));
        var read = await A.ReadAllAsync();
        // All have read the table before the first write arrives.
        var (arrived, all) = (0, new TaskCompletionSource());
        Cluster.Fault = async (context, next) =>
        {
            if (context.Request.Method == "PUT" && Interlocked.Increment(ref arrived) == 4) all.SetResult();
            if (context.Request.Method == "PUT") await all.Task.Soon();
            await next();
        };
        var won = await Task.WhenAll(Enumerable.Range(0, 4).Select(i =>
            Table().UpdateRow(Entry(i, SiloStatus.Dead), read.TryGet(Silo(i))!.Item2, read.Version.Next())));
        Assert.Single(won, true);
        var dead = (await A.ReadAllAsync()).Members.Single(row => row.Item1.Status == SiloStatus.Dead);
        Assert.Equal(Silo(Array.IndexOf(won, true)), dead.Item1.SiloAddress);
    }

    /// <remarks>21, 22.</remarks>
    [Fact]
    public async Task Reads_during_changes_show_the_rows_of_exactly_their_version()
    {
        var writing = InsertAsync();
        do
        {
            var (all, one) = (await B.ReadAllAsync(), await B.ReadRowAsync(Silo(6)));
            Assert.Equal(all.Version.Version, all.Members.Count);
            Assert.Equal(one.Version.Version >= 6 ? 1 : 0, one.Members.Count);
        }
        while (!writing.IsCompleted);
        await writing;

        async Task InsertAsync()
        {
            for (var i = 1; i <= 12; i++) await WriteAsync(A, Entry(i));
        }
    }

    /// <remarks>23.</remarks>
    [Fact]
    public async Task Initializing_again_keeps_everything()
    {
        await WriteAsync(A, Entry(1));
        var before = Show(await A.ReadAllAsync());
        await A.InitializeMembershipTableAsync(true);
        await B.InitializeMembershipTableAsync(false);
        Assert.Equal(before, Show(await B.ReadAllAsync()));
    }

    /// <remarks>24, 26, 27.</remarks>
    [Fact]
    public async Task Clusters_with_the_same_silos_do_not_meet_and_are_deleted_one_by_one()
    {
        await WriteAsync(A, Entry(1));
        await WriteAsync(Other, Entry(1, SiloStatus.Joining));
        var other = Show(await Other.ReadAllAsync());
        await BeatAsync(Silo(1), Later);
        await WriteAsync(A, Entry(2));
        Assert.Equal(Start, (await Other.ReadAllAsync()).Members[0].Item1.IAmAliveTime);
        await A.DeleteMembershipTableEntriesAsync("blu");
        Assert.Equal(2, (await A.ReadAllAsync()).Members.Count);
        await Other.DeleteMembershipTableEntriesAsync("blue");
        Assert.Equal(other, Show(await Other.ReadAllAsync()));
        await Other.DeleteMembershipTableEntriesAsync("blue/members");
        Assert.Empty(await KeysAsync());
    }

    /// <remarks>3, 5, 25.</remarks>
    [Fact]
    public async Task Cleanup_removes_only_dead_rows_that_are_strictly_older_and_raises_the_version_with_the_etag()
    {
        var rows = Enumerable.Range(0, 5).Select(i => Entry(i, i == 4 ? SiloStatus.Active : SiloStatus.Dead)).ToArray();
        rows[1].StartTime = Later;
        rows[2].AddSuspector(Silo(4), Later);
        foreach (var row in rows) await WriteAsync(A, row);
        await BeatAsync(Silo(3), Later);
        var before = await A.ReadAllAsync();
        await Task.WhenAll(A.CleanupDefunctSiloEntriesAsync(Later), B.CleanupDefunctSiloEntriesAsync(Later));
        var after = await A.ReadAllAsync();
        Assert.Equal(rows[1..].Select(Show), after.Members.Select(row => Show(row.Item1)).Order());
        Assert.Equal(before.Version.Version + 1, after.Version.Version);
        Assert.NotEqual(before.Version.VersionEtag, after.Version.VersionEtag);
        Assert.False(await A.UpdateRowAsync(rows[0], before.TryGet(Silo(0))!.Item2, after.Version.Next()));
        await B.CleanupDefunctSiloEntriesAsync(Later);
        Assert.Equal(Show(after), Show(await A.ReadAllAsync()));
        await B.CleanupDefunctSiloEntriesAsync(Later.AddTicks(1));
        rows[0].SiloAddress = Silo(0, 8);
        await WriteAsync(A, rows[0]);
        Assert.Equal([Silo(4), Silo(0, 8)], (await A.ReadAllAsync()).Members.Select(row => row.Item1.SiloAddress));
    }

    [Fact]
    public async Task The_table_stays_readable_after_a_silo_from_2099_has_joined_and_voted()
    {
        var overflowed = Entry(1);
        overflowed.SiloAddress = Silo(1, -1_865_053_685);
        var suspected = Entry(2);
        suspected.AddSuspector(overflowed.SiloAddress, Start);
        await WriteAsync(A, suspected);
        await WriteAsync(A, overflowed);
        var (row, _) = Assert.Single((await A.ReadAllAsync(default)).Members);
        Assert.Equal(suspected.SiloAddress, row.SiloAddress);
    }

    [Fact]
    public async Task Cleanup_removes_the_heartbeats_of_removed_rows_but_not_that_of_a_successor()
    {
        var successor = Entry(1);
        successor.SiloAddress = Silo(1, 8);
        foreach (var row in new[] { Entry(1, SiloStatus.Dead), Entry(2, SiloStatus.Dead), successor })
        {
            await WriteAsync(A, row);
            await BeatAsync(row.SiloAddress, Start);
        }
        await BeatAsync(Silo(3), Start);
        await A.CleanupDefunctSiloEntriesAsync(Later);
        Assert.Equal(
            ["cluster/blue/members", "cluster/blue/members/127.0.0.1:2001"],
            (await KeysAsync()).Select(key => key.Key));
    }

    /// <summary>Orleans would take an empty table for a cluster without silos, and a refusal for a lost race.</summary>
    [Fact]
    public async Task An_outage_and_an_unknown_outcome_throw()
    {
        var table = new ApplicationMembershipTable(Store(deadline: TimeSpan.FromSeconds(1)));
        var empty = await A.ReadAllAsync();
        Cluster.Fault = (context, next) =>
            context.Request.Method == "PUT" ? StoreCluster.LoseAnswerAsync(context, next) : next();
        await Assert.ThrowsAsync<OrleansException>(() => table.InsertRow(Entry(1), empty.Version.Next()));
        Cluster.Fault = StoreCluster.RefuseAsync;
        await Task.WhenAll(
            Assert.ThrowsAsync<OrleansException>(table.ReadAll),
            Assert.ThrowsAsync<OrleansException>(() => table.CleanupDefunctSiloEntries(Later)));
    }

    internal static async Task WriteAsync(IMembershipTable table, MembershipEntry entry)
    {
        var read = await table.ReadRowAsync(entry.SiloAddress);
        Assert.True(await (read.Members is [var row]
            ? table.UpdateRowAsync(entry, row.Item2, read.Version.Next())
            : table.InsertRowAsync(entry, read.Version.Next())));
    }

    private static MembershipEntry Entry(int number, SiloStatus status = SiloStatus.Active) => new()
    {
        SiloAddress = Silo(number),
        Status = status,
        SiloName = $"S{number}",
        HostName = "host",
        RoleName = "web",
        UpdateZone = 1,
        FaultZone = 2,
        ProxyPort = 1000 + number,
        StartTime = Start,
        IAmAliveTime = Start,
    };

    /// <summary>Everything but the heartbeat.</summary>
    private static string Show(MembershipEntry row) =>
        $"{row.SiloAddress} {row.Status} {row.SiloName} {row.HostName} {row.RoleName} {row.UpdateZone} {row.FaultZone} "
        + $"{row.ProxyPort} {row.StartTime:O} {string.Join(',', row.SuspectTimes ?? [])}";

    private static string Show(MembershipTableData table) =>
        $"{table.Version}: {string.Join("; ", table.Members.Select(row => Show(row.Item1) + row.Item2).Order())}";

    private ApplicationMembershipTable Table(string clusterId = "blue") => new(Store(clusterId));

    private Task BeatAsync(SiloAddress silo, DateTime at) =>
        B.UpdateIAmAliveAsync(new() { SiloAddress = silo, IAmAliveTime = at });
}
