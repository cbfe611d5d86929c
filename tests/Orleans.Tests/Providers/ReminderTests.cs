using System.Collections.Concurrent;

namespace OrleansKv.Providers.Tests;

/// <summary>What Orleans' test kit for reminder tables demands.</summary>
public sealed class ReminderTests(StoreCluster cluster) : ProviderTest(cluster)
{
    private static readonly DateTime Start = new(2025, 1, 2, 3, 4, 5, DateTimeKind.Utc);

    private IReminderTable Table => field ??= new KeyValueReminderTable(Store());

    [Fact]
    public async Task Each_upsert_replaces_the_row_and_has_a_new_etag_and_the_row_survives_a_restart()
    {
        Assert.Null(await Table.ReadRow(Grain(), "tax"));
        var entry = Entry(Grain(), "tax");
        var first = await Table.UpsertRow(entry);
        (entry.StartAt, entry.Period) = (Start.AddYears(100), TimeSpan.FromDays(400));
        entry.ETag = await Table.UpsertRow(entry);
        Assert.NotEqual(first, entry.ETag);
        await Table.StopAsync();
        await Table.StartAsync();
        await Table.StartAsync();
        Assert.Equal(Show(entry), Show((await Table.ReadRow(Grain(), "tax"))!));
        Assert.Equal([Show(entry)], Show(await Table.ReadRows(0, 0)));
    }

    [Fact]
    public async Task The_reminders_of_a_grain_are_read_with_its_whole_id_whatever_its_characters_and_length()
    {
        var huge = new string('\u20ac', 2000);
        GrainId[] grains =
            [Grain("a"), Grain("a/b"), GrainId.Create("x/y", "%41"), new(new GrainType([1]), new([0xff])), Grain(huge)];
        var entries = await UpsertAsync(grains.SelectMany(g => new[] { Entry(g, "a/b"), Entry(g, huge) }));
        foreach (var grain in grains)
            Assert.Equal(
                entries.Where(e => e.GrainId == grain).Select(Show).Order(), Show(await Table.ReadRows(grain)));
        Assert.Empty((await Table.ReadRows(Grain("b"))).Reminders);
    }

    [Fact]
    public async Task A_range_excludes_its_begin_includes_its_end_and_wraps_around()
    {
        var entries = await UpsertAsync(Enumerable.Range(0, 8).Select(i => Entry(Grain($"{i}"), "tax")));
        var hashes = entries.Select(entry => entry.GrainId.GetUniformHashCode()).Order().ToArray();
        Assert.True(hashes[1] < int.MaxValue && hashes[6] > int.MaxValue);
        uint[] bounds = [0, hashes[1] - 1, hashes[1], hashes[6], uint.MaxValue];
        foreach (var (begin, end) in bounds.SelectMany(_ => bounds, (begin, end) => (begin, end)))
        {
            var expected = entries.Where(entry => entry.GrainId.GetUniformHashCode() is var hash
                && (begin < end ? hash > begin && hash <= end : hash > begin || hash <= end));
            Assert.Equal(Show(new ReminderTableData(expected)), Show(await Table.ReadRows(begin, end)));
        }
    }

    [Fact]
    public async Task A_reminder_is_removed_only_by_its_current_etag()
    {
        var entries = await UpsertAsync([Entry(Grain(), "tax"), Entry(Grain(), "other")]);
        var current = await Table.UpsertRow(entries[0]);
        foreach (var etag in new[] { entries[0].ETag!, "", "0", "-1", "*" })
            Assert.False(await Table.RemoveRow(Grain(), "tax", etag));
        Assert.True(await Table.RemoveRow(Grain(), "tax", current!));
        Assert.False(await Table.RemoveRow(Grain(), "tax", current!));
        Assert.Equal([Show(entries[1])], Show(await Table.ReadRows(Grain())));
        await Table.UpsertRow(entries[0]);
        Assert.False(await Table.RemoveRow(Grain(), "tax", current!));
    }

    [Fact]
    public async Task Parallel_upserts_of_one_reminder_leave_one_row_with_the_etag_of_its_writer()
    {
        var entries = await UpsertAsync(Enumerable.Range(1, 8).Select(i => Entry(Grain(), "tax", i)));
        Assert.Equal(8, entries.DistinctBy(entry => entry.ETag).Count());
        Assert.Contains(Assert.Single(Show(await Table.ReadRows(Grain()))), entries.Select(Show));
    }

    [Fact]
    public async Task More_reminders_than_a_page_are_read_and_cleared_and_other_keys_stay()
    {
        var entries = await UpsertAsync(Enumerable.Range(0, 210).Select(i => Entry(Grain($"{i}"), "tax")));
        Assert.Equal(Show(new ReminderTableData(entries)), Show(await Table.ReadRows(0, 0)));
        var hashes = entries.Select(entry => entry.GrainId.GetUniformHashCode()).Order().ToArray();
        Cluster.Requests.Clear();
        Assert.Equal(5, (await Table.ReadRows(hashes[203], hashes[208])).Reminders.Count);
        Assert.Single(Cluster.Requests); // the pages before the range are not read
        await Storage().WriteStateAsync("balance", Grain(), new GrainState<Balance>(new()));
        await Table.TestOnlyClearTable();
        Assert.StartsWith("state/", Assert.Single(await KeysAsync()).Key);
    }

    [Fact]
    public async Task The_ranges_of_a_silo_share_a_few_connections_also_after_reads_were_canceled()
    {
        var (answer, connections) = (new TaskCompletionSource(), new ConcurrentBag<(int Node, string Id)>());
        using var stop = new CancellationTokenSource();
        Cluster.Fault = (context, next) => StoreCluster.IsListing(context) ? answer.Task : next();
        var reading = ReadAllAsync(stop.Token);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading.Soon());
        answer.SetResult();

        Cluster.Fault = (context, next) =>
        {
            if (StoreCluster.IsListing(context)) connections.Add((context.Connection.LocalPort, context.Connection.Id));
            return next();
        };
        await ReadAllAsync(CancellationToken.None).Soon();
        // The canceled reads, and the client's questions about the cluster, have opened some too.
        var most = connections.Distinct().CountBy(connection => connection.Node).Max(node => node.Value);
        Assert.InRange(most, 1, 4 * KeyValueReminderTable.ConcurrentRanges);

        Task ReadAllAsync(CancellationToken cancellation) =>
            Task.WhenAll(Enumerable.Range(0, 90).Select(i => Table.ReadRows((uint)i, (uint)i + 1, cancellation)));
    }

    private static ReminderEntry Entry(GrainId grain, string name, int minutes = 1) =>
        new() { GrainId = grain, ReminderName = name, StartAt = Start, Period = TimeSpan.FromMinutes(minutes) };

    private static string Show(ReminderEntry row) =>
        $"{row.GrainId} {row.GrainId.GetUniformHashCode()} {row.ReminderName} {row.StartAt:O} {row.Period} {row.ETag}";

    private static string[] Show(ReminderTableData rows) => [.. rows.Reminders.Select(Show).Order()];

    private Task<ReminderEntry[]> UpsertAsync(IEnumerable<ReminderEntry> entries) =>
        Task.WhenAll(entries.Select(async entry =>
        {
            entry.ETag = await Table.UpsertRow(entry);
            return entry;
        }));
}
