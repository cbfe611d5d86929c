using System.IO.Compression;
using System.IO.Pipelines;
using System.Net;
using System.Text;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;
using OrleansKv.Hosting.Network;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Replication;

/// <summary>What the programs of each format really stored and sent: tests/Fixtures/README.md.</summary>
public sealed class FixtureTests
{
    private static string Fixtures => Path.Combine(Repository.Root, "tests", "Fixtures");

    [Theory]
    [InlineData("sqlite-2", 1)]
    [InlineData("level-1", 1)]
    [InlineData("level-2", 2)]
    [InlineData("level-3", 3)]
    [InlineData("level-4", 4)]
    [InlineData("level-5", 5)]
    [InlineData("level-6", 6)]
    public void The_data_folder_of_a_killed_node_opens_whole(string format, int level)
    {
        using var folder = CopyOf(format);
        using var store = RocksStore.Open(folder.Path, NodeId.Parse("A"));
        Entry? Live(string key) => store.Read(Key.Existing(key))?.Entry is { IsTombstone: false } entry
            && entry.Epoch == store.State.Epoch ? entry : null;
        string Text(string key) => Encoding.UTF8.GetString(Live(key)!.Value!.Bytes.Span);

        Assert.Equal((null, level, 3), (store.Loss, store.Level, store.Configuration!.Voters.Length));
        Assert.Equal(("""{"a": [1.50]}""", Value.Json), (Text("json"), Live("json")!.Value!.ContentType));
        Assert.Equal(Enumerable.Range(0, 256).Select(i => (byte)i), Live("bytes")!.Value!.Bytes.ToArray());
        Assert.Equal(("expires", "-65"), (Text("k\u00e9y"), Text("counter")));
        Assert.InRange(DateTimeOffset.FromUnixTimeMilliseconds(Live("k\u00e9y")!.ExpiresAt).Year, 2121, 2200);
        Assert.Equal(-65, Assert.Single(Live("counter")!.Applied).Number);
        Assert.Equal(level > 1, Live("counter")!.Applied.LatestTime != 0);
        Assert.Equal((null, null), (Live("cleared"), Live("deleted")));
        if (format == "sqlite-2") Assert.Equal("kept", Text("_/mine"));
        if (level >= 3) Assert.Equal((null, "second", "2"), (
            Live(SequenceKeys.KeyAt("jobs/", 1)), Text(SequenceKeys.KeyAt("jobs/", 2)), Text("_sequences/jobs/")));
    }

    [Fact]
    public void A_folder_of_level_4_keeps_its_retry_log_and_its_count()
    {
        using var folder = CopyOf("level-4");
        using var store = RocksStore.Open(folder.Path, NodeId.Parse("A"));
        var (head, entry) = (store.Read(RetryLogPage.Key)!.Entry!, store.Read(Key.From("repeated"))!.Entry!);
        var log = RetryLog.Empty.After(RetryLogPage.Of(head.Value, head.Revision), earliest: 0, latest: long.MaxValue);
        var applied = Assert.Single(entry.Applied);
        var first = new Change(applied.Id, entry.Value, default) { Fingerprint = applied.Fingerprint };

        Assert.Equal((entry.LogRevision, store.State.Epoch), (log.Version.Revision, log.Version.Epoch));
        Assert.False(log.FirstSentAfter(first).IsNone);
        Assert.Equal(7, store.Keys);
    }

    [Fact]
    public void A_folder_of_level_5_keeps_its_histories_its_shares_and_its_census()
    {
        using var folder = CopyOf("level-5");
        using var store = RocksStore.Open(folder.Path, NodeId.Parse("A"));
        var past = store.Read(Key.From("kept/a"))!.Entry!.History!.Past.From(_ => true).Wanted;

        Assert.Equal("one"u8, Assert.Single(past).Value!.Bytes.Span);
        Assert.Equal(NodeSet.First(3), store.State.Shares.Whole);
        Assert.True(RetryLogPage.IsOfSegmentedLog(store.Read(RetryLogPage.Key)!.Entry!.Value));
        Assert.Equal(KeyCensus.Of(store)!.Value.Heads, store.TryGetAllHeads());
        Assert.Equal(14, store.Keys);
    }

    [Fact]
    public void A_folder_of_level_6_keeps_its_jobs_in_every_state()
    {
        using var folder = CopyOf("level-6");
        using var store = RocksStore.Open(folder.Path, NodeId.Parse("A"));
        var values = Entries(store, "mail/").Where(row => !row.Entry.IsTombstone).ToDictionary(
            row => row.Key, row => Encoding.UTF8.GetString(row.Entry.Value!.Bytes.Span));
        var jobs = values.Keys.Select(JobKey.Parse).OfType<JobKey>().OrderBy(job => job.Folder).ToList();

        Assert.Equal("due", values[SequenceKeys.KeyAt("mail/", 3)]);
        Assert.Equal(
            [(JobFolder.Delayed, 0, "delayed"), (JobFolder.Claimed, 1, "claimed"), (JobFolder.Dead, 1, "dead")],
            jobs.Select(job => (job.Folder, job.Attempts, values[job.Key.Text])));
        Assert.Contains(jobs[1].ExtensionKey.Text, values.Keys);
    }

    [Fact]
    public void A_folder_of_level_6_keeps_its_receipts()
    {
        using var folder = CopyOf("level-6");
        using var store = RocksStore.Open(folder.Path, NodeId.Parse("A"));
        var paid = Key.From("paid");
        var receipt = store.Read(ReceiptKeys.Of(IdempotencyKeys.ToOperationId(paid, "payment"), [paid]))!.Entry!;
        var answer = new ByteReader(Assert.Single(receipt.Applied).Value!.Bytes.Span);

        Assert.Equal(7, Assert.IsType<Outcome.Committed>(OutcomeCodec.ReadWrite(ref answer)).Number);
        Assert.NotNull(Assert.Single(Entries(store, "_/membership/.commands/")).Entry.Value);
    }

    [Fact]
    public void A_folder_of_level_6_has_commits_that_are_only_in_its_write_ahead_log()
    {
        using var whole = CopyOf("level-6");
        using var erased = CopyOf("level-6");
        foreach (var segment in Directory.GetFiles(erased["store"], "*.wal"))
        {
            var bytes = File.ReadAllBytes(segment);
            bytes.AsSpan(SegmentFormat.FirstRecord).Clear();
            File.WriteAllBytes(segment, bytes);
        }
        using var withLog = RocksStore.Open(whole.Path, NodeId.Parse("A"));
        using var withoutLog = RocksStore.Open(erased.Path, NodeId.Parse("A"));

        Assert.Equal("only in the log"u8, withLog.Read(Key.From("last"))!.Entry!.Value!.Bytes.Span);
        Assert.Null(withoutLog.Read(Key.From("last")));
        Assert.NotNull(withoutLog.Loss);
    }

    [Fact]
    public async Task Messages_of_level_6_are_read_and_written_as_they_were_sent()
    {
        var hello = Read("level-6", "hello.bin");
        Assert.Equal(hello, Hello.Decode(hello).Encode());
        var requests = await RecodeAsync(Read("level-6", "requests.bin"), (ref from, to) =>
            PeerRequestCodec.Write(to, PeerRequestCodec.Read(ref from, 0)));
        var replies = await RecodeAsync(Read("level-6", "replies.bin"), (ref from, to) =>
            PeerReplyCodec.Write(to, PeerReplyCodec.Read(ref from)));
        Assert.InRange(Math.Min(requests, replies), 10, 10_000);
    }

    [Fact]
    public async Task Messages_of_the_first_release_are_refused_by_their_version()
    {
        var hello = Assert.Throws<CodecException>(() => Hello.Decode(Read("sqlite-2", "hello.bin")));
        Assert.StartsWith("The other node uses protocol version 1,", hello.Message, StringComparison.Ordinal);
        var reader = new FrameReader(default, _ => { }, (long _, ref ByteReader _) => { });
        var frame = await Assert.ThrowsAsync<CodecException>(
            () => reader.RunAsync(Pipe(Read("sqlite-2", "requests.bin")), CancellationToken.None));
        Assert.StartsWith("Frame version 1 is unknown", frame.Message, StringComparison.Ordinal);
    }

    /// <remarks>docs/internals/protocol/versions.md, R185.</remarks>
    [Fact]
    public async Task A_node_rejects_the_hello_of_an_older_release()
    {
        await using var cluster = await Hosts.HostCluster.FormedAsync("A");
        using var http = new HttpClient { BaseAddress = new($"http://{cluster.PeerAddress("A")}") };
        using var hello = new ByteArrayContent(Read("level-5", "hello.bin"));
        using var answer = await http.PostAsync(PeerServer.HelloPath, hello).Soon();

        Assert.Equal(HttpStatusCode.BadRequest, answer.StatusCode);
        Assert.Equal($"{FeatureLevel.Latest}", Assert.Single(answer.Headers.GetValues(PeerServer.LevelHeader)));
    }

    private static TempFolder CopyOf(string format)
    {
        var (source, copy) = (Path.Combine(Fixtures, format, "data"), new TempFolder());
        foreach (var file in Directory.GetFiles(source, "*", SearchOption.AllDirectories))
        {
            var target = copy[Path.GetRelativePath(source, file)];
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            if (Path.GetExtension(file) == ".gz") Unpack(file, Path.ChangeExtension(target, null));
            else File.Copy(file, target);
        }
        return copy;
    }

    private static void Unpack(string file, string target)
    {
        using var packed = new GZipStream(File.OpenRead(file), CompressionMode.Decompress);
        using var plain = File.Create(target);
        packed.CopyTo(plain);
    }

    private static IEnumerable<(string Key, Entry Entry)> Entries(RocksStore store, string prefix) =>
        from changed in store.Changes(since: 0, limit: 1000)
        where changed.Key.Text.StartsWith(prefix, StringComparison.Ordinal)
        let entry = store.Read(changed.Key)?.Entry
        where entry is not null
        select (changed.Key.Text, entry);

    private delegate void Recode(ref ByteReader from, ByteWriter to);

    /// <summary>Checks that each message of a stream is written again with the same bytes.</summary>
    /// <returns>The number of messages.</returns>
    private static async Task<int> RecodeAsync(byte[] stream, Recode recode)
    {
        var count = 0;
        var first = new ByteReader(stream.AsSpan(8));
        await new FrameReader(FrameIdentity.Read(ref first), _ => { }, (long _, ref ByteReader from) =>
        {
            var (before, again) = (from.Remaining, new ByteWriter());
            recode(ref from, again);
            Assert.Equal(before - from.Remaining, again.Written.Length);
            Assert.True(stream.AsSpan().IndexOf(again.Written) >= 0, Convert.ToHexString(again.Written));
            count++;
        }).RunAsync(Pipe(stream), CancellationToken.None);
        return count;
    }

    private static PipeReader Pipe(byte[] bytes) => PipeReader.Create(new System.Buffers.ReadOnlySequence<byte>(bytes));

    private static byte[] Read(string format, string file) =>
        File.ReadAllBytes(Path.Combine(Fixtures, format, file));
}
