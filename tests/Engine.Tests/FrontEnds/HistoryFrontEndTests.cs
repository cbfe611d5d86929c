using System.Text;
using OrleansKv.Client;
using OrleansKv.Grains;

namespace OrleansKv.Engine.Tests.FrontEnds;

/// <summary>Histories through the .NET clients and the key's grain.</summary>
[Collection(nameof(FrontEndNode))]
public sealed class HistoryFrontEndTests(FrontEndNode node)
{
    public static TheoryData<string> FrontEnds => ["HTTP", "Orleans", "embedded"];

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task A_history_has_every_kept_change_with_its_bytes_type_and_expiry(string name)
    {
        var (client, key) = (await KeepAsync(name, 3), $"{name}/a+b&c=%2F🌱#?");
        Value[] values = [Value.FromText("first"), new(new byte[] { 0xFF }, "a/b"), Value.FromJson(new { a = 1 })];
        await client.TrySetAsync(key, values[0]);
        await client.TrySetAsync(key, values[1], new() { TimeToLive = TimeSpan.FromHours(1) });
        await client.TrySetAsync(key, values[2]);
        await client.DeleteAsync(key);

        var history = await client.GetHistoryAsync(key);
        Assert.Equal([null, values[2], values[1], values[0]], history.Revisions.Select(kept => kept.Value));
        Assert.Equal([false, false, true, false], history.Revisions.Select(kept => kept.ExpiresAt is not null));
        Assert.Equal((RevisionKind.Delete, HistoryCut.None), (history.Revisions[0].Kind, history.Cut));
        Assert.All(history.Revisions, kept => Assert.NotNull(kept.Time));
        if (name == "Orleans")
            Assert.Equal(
                history.Revisions, (await node.Grains.GetGrain<IKeyGrain>(key).GetHistoryAsync()).OrThrow().Revisions);

        await client.TrySetAsync(key, values[0]);
        Assert.Equal(HistoryCut.Count, (await client.GetHistoryAsync(key)).Cut);
        Assert.Empty((await client.GetHistoryAsync($"{name}/none")).Revisions);
    }

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task A_resumed_watch_delivers_the_kept_revisions_after_a_gap_for_the_others(string name)
    {
        var (client, key) = (await KeepAsync(name, 3), $"{name}/watched");
        using var limit = new CancellationTokenSource(Poll.Patience);
        var options = new WatchOptions { History = true };
        var ready = await client.WatchAsync(key, options).FirstAsync(limit.Token);
        for (var i = 1; i <= 6; i++) await client.SetStringAsync(key, $"{i}");

        var events = await client.WatchAsync(key, options with { ResumeAfter = ready.Token }).Take(5)
            .ToArrayAsync(limit.Token);
        Assert.Equal(key, Assert.IsType<StoreEvent.Gap>(events[0]).Key);
        Assert.Equal(
            ["3", "4", "5", "6"],
            events[1..].Select(e => Encoding.UTF8.GetString(Assert.IsType<StoreEvent.Put>(e).Value!.Bytes.Span)));
        Assert.All(events[1..], e => Assert.NotNull(e.Time));
    }

    [Fact]
    public async Task Each_command_of_a_Redis_pipeline_is_a_revision()
    {
        var client = await KeepAsync("HTTP", 9);
        var redis = (RedisFrontEnd)node.Open("Redis");
        await redis.SetAllAsync("HTTP/pipelined", "1", "2", "3", "4", "5", "6");
        var history = await client.GetHistoryAsync("HTTP/pipelined");
        Assert.Equal("654321", string.Concat(history.Revisions.Select(kept => (char)kept.Value!.Bytes.Span[0])));
    }

    [Fact]
    public async Task A_token_reads_the_histories_of_its_own_keys_only()
    {
        var limited = ((ClientFrontEnd)node.Open("HTTP", FrontEndNode.Limited)).Client;
        await limited.SetStringAsync("mine/k", "v");
        Assert.Single((await limited.GetHistoryAsync("mine/k")).Revisions);
        var refusal = await Assert.ThrowsAsync<RequestRefusedException>(() => limited.GetHistoryAsync("k"));
        Assert.Equal(403, refusal.Status);
    }

    private async Task<IKeyValueClient> KeepAsync(string name, int count)
    {
        var frontEnd = (ClientFrontEnd)node.Open(name);
        var admin =
            new Caller(Grant.Everything("the test"), FrontEndRules.Default) { Application = frontEnd.Application };
        (await node.Engine.SetPolicyAsync(admin, new($"{name}/", count), default)).OrThrow().OrThrow(name);
        return frontEnd.Client;
    }
}
