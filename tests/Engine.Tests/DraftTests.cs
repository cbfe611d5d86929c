using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Engine.Tests;

/// <summary>Edits of a string in a working copy, as in a Redis transaction or script.</summary>
public sealed class DraftTests : IDisposable
{
    private static readonly Caller Redis = new(Grant.Everything("a test"), new() { IgnoresMediaTypes = true });

    private readonly StoreEngine _engine = TestEngine.Over(new ScriptedStore(), TimeProvider.System);

    public void Dispose() => _engine.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Many_small_edits_do_not_each_copy_the_value(bool overwrites)
    {
        var draft = DraftOf(Value.FromText(new string('x', 1_000_000)));
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < 1000; i++)
        {
            draft.Append(Value.FromText("y"));
            if (overwrites) draft.Overwrite(i, "z"u8);
        }
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 10_000_000);
        var start = new string('z', overwrites ? 1000 : 0).PadRight(1_000_000, 'x');
        Assert.Equal(Value.FromText(start + new string('y', 1000)), draft.String);
    }

    [Fact]
    public void An_edit_in_place_changes_no_value_that_was_read_copied_or_saved()
    {
        var stored = Value.FromText("aaaa");
        var (draft, copy) = (DraftOf(stored), DraftOf(stored));
        draft.Overwrite(0, "b"u8);
        var read = draft.String;
        draft.Overwrite(1, "c"u8);
        copy.CopyFrom(draft);
        draft.Overwrite(2, "d"u8);
        var undo = draft.Checkpoint();
        draft.Overwrite(3, "e"u8);
        undo();
        Assert.Equal(
            ((string[])["aaaa", "baaa", "bcaa", "bcda"]).Select(text => Value.FromText(text)),
            [stored, read!, copy.String!, draft.String!]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_edit_that_finds_no_memory_runs_again_once_there_is_room(bool isTransaction)
    {
        var time = new FakeTimeProvider();
        using var engine = TestEngine.Over(new MemoryStore(time), time);
        var (key, drafts, attempts) = (Key.From("k"), engine.Admission.Drafts, 0);
        drafts.Take(drafts.Limit);
        var editing = isTransaction
            ? engine.EditTogetherAsync(Redis, [key], new HashSet<int> { 0 }, (all, _) => new(Edit(all[0]))).AsTask()
            : new KeyEditor(engine).EditAsync(Redis, key, draft => Edit(draft)).AsTask();
        await Poll.UntilAsync("it has tried", () => attempts > 0);
        drafts.Return(drafts.Limit);
        await Poll.UntilAsync("it ends", () =>
        {
            time.Advance(TimeSpan.FromMilliseconds(2));
            return editing.IsCompleted;
        });
        Assert.IsType<Outcome.Committed>((await editing).Value);
        var read = await engine.GetAsync(Redis, key, Consistency.Linearizable, default);
        Assert.Equal(Value.FromText("x"), Assert.IsType<ReadResult.Found>(read.Value).Value);
        Assert.Equal((2, 0), (attempts, drafts.Used));

        bool Edit(KeyDraft draft)
        {
            try
            {
                return draft.Append(Value.FromText("x")) is Outcome.Committed;
            }
            finally
            {
                attempts++;
            }
        }
    }

    private KeyDraft DraftOf(Value value) => new(_engine, Redis, new(value, 1, null));
}
