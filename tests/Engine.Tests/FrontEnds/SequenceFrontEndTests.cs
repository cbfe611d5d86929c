using OrleansKv.Client;

namespace OrleansKv.Engine.Tests.FrontEnds;

/// <summary>Pushes through every front end that has them.</summary>
[Collection(nameof(FrontEndNode))]
public sealed class SequenceFrontEndTests(FrontEndNode node)
{
    private static readonly Value Text = Value.FromText("7");

    public static TheoryData<string> FrontEnds => ["HTTP", "Orleans", "embedded", "kv"];

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task A_push_stores_its_value_type_and_expiry_under_the_next_key(string name)
    {
        var frontEnd = node.Open(name);
        var caller =
            new Caller(Grant.Everything("the test"), FrontEndRules.Default) { Application = frontEnd.Application };
        Value[] values = [Text, Value.FromJson(new { a = 1 }), new(new byte[] { 0xFF }, "a/b")];
        foreach (var prefix in new[] { $"{name}/", $"{name} a+b&c=%2F🌱#?", name.PadRight(880, 'k') })
            foreach (var (i, value) in values.Index())
            {
                var key = await frontEnd.PushAsync(prefix, value, i == 0 ? TimeSpan.FromHours(1) : null);
                Assert.Equal($"{prefix}0000000000000000000{i + 1}", key);
                var found = (await node.Engine.GetAsync(caller, Key.From(key), default, default)).OrThrow().OrThrow()!;
                Assert.Equal((value, i == 0), (found.Value, found.ExpiresAt is not null));
            }
    }

    [Theory, MemberData(nameof(FrontEnds))]
    public async Task A_prefix_must_leave_room_for_the_position_and_keep_clear_of_the_heads(string name)
    {
        foreach (var prefix in new[] { "", "_", "_sequences/", "_sequences/x", "_/apps/shop/", new string('k', 1005) })
            Assert.Equal((prefix, FrontEnd.Refused), (prefix, await node.Open(name).PushAsync(prefix, Text)));
    }

    [Theory, InlineData("HTTP"), InlineData("kv")]
    public async Task A_token_needs_to_write_the_prefix_and_nothing_else(string name)
    {
        var limited = node.Open(name, FrontEndNode.Limited);
        Assert.Equal(SequenceKeys.KeyAt($"mine/{name}", 1), await limited.PushAsync($"mine/{name}", Text));
        Assert.Equal(FrontEnd.Forbidden, await limited.PushAsync("mine", Text));
        Assert.Equal(FrontEnd.Forbidden, await node.Open(name, FrontEndNode.Reader).PushAsync("mine/", Text));
    }

    [Fact]
    public async Task A_token_can_read_and_delete_the_heads_of_its_own_sequences_only()
    {
        var client = ((ClientFrontEnd)node.Open("HTTP", FrontEndNode.Limited)).Client;
        await client.PushAsync("mine/dropped/", Text);
        Assert.Equal(1, await client.GetAsync<int>("_sequences/mine/dropped/"));
        Assert.IsType<WriteResult.Committed>(await client.TryDeleteAsync("_sequences/mine/dropped/"));
        var grant = new Grant("the test", Role.Write, ["mine/"]);
        foreach (var other in new[] { "_sequences/", "_sequences/mine", "_sequences/_sequences/mine/" })
            Assert.False(grant.Allows(new(Role.Read, other)));
        Assert.False(grant.Allows(new(Role.Read, "_sequences/mine/", "shop")));
    }

    [Theory, InlineData("HTTP", false), InlineData("Orleans", true), InlineData("embedded", false)]
    public async Task A_take_from_a_sequence_leaves_those_with_longer_prefixes_alone(string name, bool descending)
    {
        var (client, q) = (((ClientFrontEnd)node.Open(name)).Client, $"nested/{name}/q");
        string[] others = [$"{q}10", $"{q}11", $"{q}1-dead/"];
        await Task.WhenAll(Enumerable.Range(0, 60).Select(i => client.PushAsync(others[i % 3], Text)));
        List<string> own = [await client.PushAsync($"{q}1", Text), await client.PushAsync($"{q}1", Text), $"{q}1x"];
        await client.SetAsync(own[^1], 1);
        if (descending) own.Reverse();
        var range = new KeyRange { Prefix = $"{q}1", Descending = descending };
        foreach (var key in own.Append(null)) Assert.Equal(key, (await client.TakeAsync(range))?.Key);
        foreach (var other in others)
            Assert.Equal(SequenceKeys.KeyAt(other, 1), (await client.TakeAsync(new() { Prefix = other }))?.Key);
        Assert.Null(await client.TakeAsync(new() { Prefix = q })); // nothing was ever pushed to this prefix
        Assert.NotNull(await client.TakeAsync(new() { Prefix = $"{q}1-dead" }));
        Assert.NotNull(await client.TakeAsync(new() { Prefix = $"nested/{name}/" })); // a folder has them all
    }

    [Theory, InlineData(0), InlineData(1)]
    public async Task A_repeated_take_does_not_change_the_order_for_a_lone_worker(int age)
    {
        var (prefix, positions) = ($"lone/{age}/", new List<long?>());
        for (var i = 0; i < 4; i++) await node.Open("HTTP").PushAsync(prefix, Text);
        foreach (var id in new[] { "t1", "t1", "t2", "t3", "t4" })
        {
            var taken = await node.Engine.TakeAsync(
                new(Grant.Everything("the test"), FrontEndRules.Default), new(prefix, null, 1),
                new(id, TimeSpan.FromMilliseconds(age)), _ => 0, default);
            positions.Add(SequenceKeys.PositionOf(prefix, taken.OrThrow()!.Entry!.Key.Text));
        }
        Assert.Equal([1, 1, 2, 3, 4], positions);
    }

    [Theory, InlineData("HTTP"), InlineData("Orleans"), InlineData("embedded")]
    public async Task A_repeat_gets_the_first_key_unless_it_is_another_request(string name)
    {
        var (client, prefix) = (((ClientFrontEnd)node.Open(name)).Client, $"once/{name}/");
        var once = new WriteOptions { IdempotencyKey = "id" };
        var first = await client.PushAsync(prefix, Text, once);
        await client.PushAsync(prefix, Text);
        Assert.Equal(first, await client.PushAsync(prefix, Text, once));
        Assert.IsType<WriteResult.IdempotencyMismatch>(await client.TryPushAsync(prefix, Value.FromText("8"), once));
        Assert.Equal(2, await client.CountAsync(new KeyRange { Prefix = prefix }));
        Assert.Equal(first, (await client.TakeAsync(new() { Prefix = prefix }))!.Key);
        await Assert.ThrowsAsync<ArgumentException>(() => client.TryPushAsync(prefix, Text, WriteOptions.IfAbsent));
    }

    [Fact]
    public async Task A_repeat_whose_receipt_may_have_been_erased_is_not_applied()
    {
        var put = Change.Set(node.Engine.Ids.Next(), Text) with { RepeatAge = node.Store.Grace };
        var pushed = await new SequenceWriter(node.Engine)
            .PushAsync(new(Grant.Everything("the test"), FrontEndRules.Default), Key.From("late/"), put);
        Assert.True(pushed.Value is Outcome.Unknown { IsForgotten: true }, $"{pushed.Value}");
    }
}
