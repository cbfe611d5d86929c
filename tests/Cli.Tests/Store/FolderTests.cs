using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Store;

/// <summary>docs/folders.md, with kv and the .NET client.</summary>
public sealed class FolderTests : IAsyncLifetime
{
    private const string All = "a a/ a/1 a/b/2 a0 log/2026-01-02T03:04:05 u:Smith v.w";

    private ApiCluster _cluster = null!;

    public async Task InitializeAsync()
    {
        _cluster = await ApiCluster.StartAsync();
        await FillAsync(All.Split(' '));
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Folders_are_listed_measured_searched_and_deleted()
    {
        (string Command, string Printed)[] steps =
        [
            ("ls", "a a/ a0 log/ u: v.w"), ("ls a/", "a/ a/1 a/b/"), ("ls log/*", "log/2026-01-02T03:04:05"),
            ("ls v --separator .", "v."), ("find smi", "u:Smith"), ("find 2 a/", "a/b/2"),
            ("du --limit 2", "Size Keys 25 B 1 log/ 16 B 3 a/ 21 B 4 (4 more) 62 B 8 total"),
            ("du u --json", """{"name":"u:","folder":true,"keys":1,"bytes":9} {"entries":1,"keys":1,"bytes":9}"""),
            ("del --prefix a/ --yes", "deleted 3 keys"), ("del --prefix a/ --yes", "deleted 0 keys"),
            ("del --from a0 --to v.w --yes --json", """{"deleted":3}"""), ("keys", "a v.w"),
        ];
        foreach (var (command, printed) in steps) Assert.Equal(printed, await RunAsync(command));
    }

    [Fact]
    public async Task A_delete_that_may_be_a_mistake_is_refused()
    {
        string[] mistakes =
        [
            "--prefix a/", "-y", "-y --prefix ", "-y --prefix *", "-y --from a", "-y --prefix a --to ", "a --prefix a",
            "-y --prefix  --from a --to z", "-y --from z --to a", "-y --prefix a --if-revision 1",
        ];
        foreach (var words in mistakes) Assert.Equal(1, await _cluster.Terminal().RunAsync($"del {words}".Split(' ')));
        Assert.Equal(All, await RunAsync("keys"));
    }

    [Fact]
    public async Task A_sequence_keeps_its_position_unless_its_head_is_named()
    {
        await RunAsync("push q/ x");
        await RunAsync("del --from A --to z -y");
        Assert.Equal("_sequences/q/", await RunAsync("keys"));
        Assert.Equal("deleted 1 key", await RunAsync("del --prefix _sequences/q/ -y"));
    }

    [Fact]
    public async Task A_delete_ends_beside_a_writer_that_appends_faster_and_has_the_longest_keys()
    {
        var written = 0;
        _cluster.Fault = async _ =>
        {
            await FillAsync(Enumerable.Range(0, 1100).Select(_ => $"w/{written++:d6}".PadRight(Limits.KeyBytes, 'x')));
            return false;
        };
        using var client = new HttpKeyValueClient(new() { Nodes = { _cluster.A.Address }, LearnNodes = false });
        Assert.Equal(1100, await client.DeleteRangeAsync(new() { Prefix = "w/" }).Soon());
    }

    /// <summary>The lost delete may still arrive, and remove what the caller stores next.</summary>
    [Fact]
    public async Task A_delete_by_batches_is_unknown_if_a_key_was_gone_when_its_lost_delete_was_retried()
    {
        var batches = 0;
        _cluster.Fault = async context =>
        {
            if (context.Request.Path != "/_/batch" || ++batches > 1) return false;
            await _cluster.DeleteAsync("a/1");
            context.Abort();
            return true;
        };
        using var client = new HttpKeyValueClient(new() { Nodes = { _cluster.A.Address }, LearnNodes = false });
        var folders = ((IFolderClient)client).Folders;
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => folders.DeleteEachAsync(["a/", "a/1"], default));
    }

    [Fact]
    public async Task An_interrupted_delete_says_how_far_it_came()
    {
        await FillAsync(Enumerable.Range(0, 1001).Select(i => $"w/{i}"));
        var terminal = _cluster.Terminal();
        _cluster.Fault = context =>
        {
            var isSecond = context.Request.Query["cursor"] != "";
            if (isSecond) terminal.Interrupts.Raise();
            return Task.FromResult(isSecond);
        };
        Assert.Equal(130, await terminal.RunAsync("del", "--prefix", "w/", "-y"));
        Assert.Matches("Deleted at least [1-9][0-9,]* keys?; run the command again", $"{terminal.Error}");
    }

    [Fact]
    public async Task Top_names_the_busiest_key()
    {
        await _cluster.RunAsync(["mget", "a0", .. Enumerable.Repeat("a/1", 900)]);
        Assert.Matches(@"Busiest keys \(sampled\) [\d,]+ 0 a/1$", await RunAsync("top"));
    }

    [Theory]
    [InlineData(1), InlineData(2), InlineData(3)]
    public async Task Short_pages_and_failing_deletes_lose_and_repeat_nothing(int seed)
    {
        var random = new Random(seed);
        string[] parts = ["a", "/", "/", ".", "0", "é", "\uFFFF", "\U0010FFFF"];
        var names = Enumerable.Range(0, 400).Select(_ => string.Concat(random.GetItems(parts, random.Next(1, 6))));
        var keys = new SortedSet<string>(names, KeyOrder.Instance);
        var walk = new Unsteady(keys, random);
        foreach (var prefix in new[] { "", "/", "a", "é/" })
        {
            var below = keys.Where(key => key.StartsWith(prefix, StringComparison.Ordinal)).ToList();
            var level = below.CountBy(key => key.IndexOf('/', prefix.Length) is >= 0 and var i ? key[..(i + 1)] : key);
            foreach (var sizes in new[] { false, true })
                Assert.Equal(
                    level.Select(row => (row.Key, sizes ? (long?)row.Value : null)),
                    await walk.EntriesAsync(new(prefix) { Sizes = sizes }, default).Select(e => (e.Name, e.Keys))
                        .ToListAsync());
            if (prefix == "") continue;
            var others = keys.Except(below).ToList();
            Assert.Equal(below.Count, await walk.DeleteAllAsync(new() { Prefix = prefix }, _ => { }, default));
            Assert.Equal(others, keys);
        }
    }

    private async Task FillAsync(IEnumerable<string> keys)
    {
        foreach (var key in keys) await _cluster.SetAsync(key, Value.FromText("xy"));
    }

    private async Task<string> RunAsync(string command) => string.Join(
        ' ', $"{(await _cluster.RunAsync(command.Split(' '))).Out}".Split().Where(word => word != ""));

    private sealed class Unsteady(SortedSet<string> stored, Random random) : FolderWalk
    {
        protected override bool HasTime => random.Next(2) == 0;

        protected override Task<(FolderEntry[] Keys, string? Next)> ListAsync(
            ListQuery query, bool sizes, CancellationToken cancellation)
        {
            var page = (query.Descending ? stored.Reverse() : stored).Where(query.Includes)
                .Take(Math.Min(query.Limit, random.Next(1, 9)))
                .Select(key => FolderEntry.OfKey(key, sizes ? Value.FromText("") : null)).ToArray();
            return Task.FromResult((page, page.LastOrDefault()?.Name));
        }

        protected override Task<WriteResult[]> SendDeletesAsync(string[] keys, CancellationToken cancellation) =>
            Task.FromResult(Array.ConvertAll<string, WriteResult>(keys, key =>
                (key == keys[^1] || random.Next(4) > 0) && stored.Remove(key)
                    ? new WriteResult.Committed(1, false)
                    : new WriteResult.NotApplied("busy")));
    }
}
