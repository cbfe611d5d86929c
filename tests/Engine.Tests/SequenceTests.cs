using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Engine.Tests;

/// <remarks>docs/http.md, Sequences.</remarks>
public sealed class SequenceTests : IDisposable
{
    private const string Jobs = "jobs/";

    private static readonly Caller Anyone = new(Grant.Everything("the test"), FrontEndRules.Default);
    private static readonly Key Head = Key.From("_sequences/jobs/");

    private readonly FakeTimeProvider _time = new();
    private readonly StoreEngine _engine;
    private readonly SequenceWriter _writer;

    public SequenceTests() => _writer = new(_engine = TestEngine.Over(new MemoryStore(_time), _time));

    [Fact]
    public async Task A_position_is_not_used_again_and_a_repeat_gets_its_own_long_after_the_entry_is_gone()
    {
        Assert.Equal(1, await PositionAsync("first", "id"));
        for (var position = 2; position < 100; position++)
            Assert.Equal(position, await PositionAsync("x", $"{position}"));
        foreach (var key in await KeysAsync(Jobs)) await ChangeAsync(Key.From(key), null);
        Assert.Equal(1, await PositionAsync("first", "id"));
        Assert.IsType<Outcome.IdempotencyMismatch>(await PushAsync("another value", "id"));
        Assert.Equal(100, await PositionAsync("x"));
        Assert.Equal([Head.Text, SequenceKeys.KeyAt(Jobs, 100)], await KeysAsync(""));
    }

    [Fact]
    public async Task Existing_keys_are_never_overwritten_whatever_the_head_says()
    {
        foreach (var key in new[] { SequenceKeys.KeyAt(Jobs, 7), "jobs/0001", "jobs/readme" })
            await ChangeAsync(Key.From(key), Value.FromText("imported"));
        Assert.Equal(8, await PositionAsync("x"));
        await ChangeAsync(Head, Value.FromJson(6));
        Assert.Equal(9, await PositionAsync("x"));
        await ChangeAsync(Head, null);
        Assert.Equal(10, await PositionAsync("x"));
        foreach (var wrong in new[] { "text", "-1", $"{long.MaxValue}" })
        {
            await ChangeAsync(Head, Value.FromText(wrong));
            Assert.Contains($"'{Head}' must hold", Assert.IsType<Outcome.WrongType>(await PushAsync("x")).Reason);
        }
    }

    [Fact]
    public async Task A_listing_that_has_passed_over_entries_is_repeated_up_to_the_last_one_that_it_found()
    {
        var query = new ListQuery(Jobs, SequenceKeys.KeyAt(Jobs, 1), 10);
        Assert.False(SequencePages.MayHaveGap(query, Page([2, 3], cursor: 3)));
        Assert.False(SequencePages.MayHaveGap(query, Page([])));
        foreach (var first in new[] { Page([2, 4]), Page([4]), Page([], cursor: 3) })
        {
            Assert.True(SequencePages.MayHaveGap(query, first));
            var filled = await SequencePages.FillGapsAsync(
                query, first, again => new(Page([.. new long[] { 2, 3, 4 }.Where(n => again.Includes(KeyAt(n)))])));
            Assert.Equal([KeyAt(2), KeyAt(3), KeyAt(4)], filled.Keys.Select(listed => listed.Key.Text));
        }
        // The entry 3 was not committed yet: the next page must not start after it.
        var cut = await SequencePages.FillGapsAsync(query, Page([2], cursor: 3), _ => new(Page([])));
        Assert.Equal(KeyAt(2), cut.Cursor);

        static string KeyAt(long position) => SequenceKeys.KeyAt(Jobs, position);

        static ListResult Page(long[] positions, long? cursor = null) => new(
            [.. positions.Select(n => new ListedKey(Key.From(KeyAt(n)), new(Value.FromText(""), 1, null)))],
            cursor is { } last ? KeyAt(last) : null);
    }

    [Theory]
    [InlineData("jobs/00000000000000000012", 12L), InlineData("jobs/0000000000000000012", null)]
    [InlineData("jobs/99999999999999999999", null), InlineData("jobs/+0000000000000000012", null)]
    [InlineData("jobs/0000000000000000001\0", null), InlineData("jabs/00000000000000000012", null)]
    public void A_position_has_exactly_twenty_digits(string key, long? position) =>
        Assert.Equal(position, SequenceKeys.PositionOf(Jobs, key));

    public void Dispose() => _engine.Dispose();

    private async Task<Outcome> PushAsync(string text, string? id = null)
    {
        var (prefix, put) = (Key.From(Jobs), Change.Set(default, Value.FromText(text)));
        return (await _writer.PushAsync(Anyone, prefix, id is null ? put : new Idempotency(id).Identify(prefix, put)))
            .OrThrow();
    }

    private async Task<long> PositionAsync(string text, string? id = null) =>
        (await PushAsync(text, id)).OrThrow(Jobs).Number!.Value;

    private async Task ChangeAsync(Key key, Value? value) =>
        (await _engine.ChangeAsync(Anyone, key, new(default, value, default), default)).OrThrow().OrThrow(key.Text);

    private async Task<string[]> KeysAsync(string prefix) =>
        [.. (await _engine.ListAsync(Anyone, new(prefix, null, 1000), default)).OrThrow().Keys.Select(k => k.Key.Text)];
}
