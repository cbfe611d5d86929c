using OrleansKv.Backups;

namespace OrleansKv.Engine.Tests;

/// <summary>The engine checks every call itself, so a front end that forgets to ask opens nothing.</summary>
public sealed class CallerTests : IDisposable
{
    private static readonly Key Other = Key.From("other/k");
    private static readonly Change Put = Change.Set(default, Value.FromText("v"));

    private readonly StoreEngine _engine = TestEngine.Over(
        new ScriptedStore { Failure = new InvalidOperationException("The call reached the store.") },
        TimeProvider.System, system: new MemorySystem());

    public void Dispose() => _engine.Dispose();

    [Theory]
    [InlineData("mine/", null)]
    [InlineData("_/apps/shop/", null)]
    [InlineData("other/", "shop")]
    [InlineData("_/apps/bank/", "shop")]
    public async Task No_call_reaches_beyond_the_grant(string prefix, string? application)
    {
        var caller =
            new Caller(new("a token", Role.Write, [prefix]), FrontEndRules.Default) { Application = application };
        var (range, editor) = (new ListQuery("other/", null, 10), new KeyEditor(_engine));
        var batch = await new BatchRun(_engine, caller, _ => 0).RunAsync([new(Other, null), new(Other, Put)], default);
        BackupItem.Entry[] entries = [new(Other, Put.Value!, 1, 0)];
        Refusal?[] refusals =
        [
            (await _engine.GetAsync(caller, Other, Consistency.Linearizable, default)).Refusal,
            (await _engine.ChangeAsync(caller, Other, Put, default)).Refusal,
            (await _engine.ListAsync(caller, range, default)).Refusal,
            (await _engine.ListValuesAsync(caller, range, _ => 0, default)).Refusal,
            (await _engine.TakeAsync(caller, range, null, _ => 0, default)).Refusal,
            (await _engine.WatchAsync(caller, new("other/"), default)).Refusal,
            (await _engine.ApplicationsAsync(caller, default)).Refusal,
            (await _engine.ClearAsync(caller, 0, default)).Refusal,
            (await _engine.BeginClearAsync(caller, default)).Refusal,
            (await _engine.ClearEpochAsync(caller, 1, default)).Refusal,
            (await _engine.Access.ListAsync(caller, default)).Refusal,
            (await _engine.Access.RevokeAsync(caller, "web", default)).Refusal,
            (await editor.EditAsync(caller, Other, draft => draft.Delete())).Refusal,
            (await editor.EditAsync(caller, Other, _ => { }, mayWrite: false)).Refusal,
            (await new RestoreRun(_engine, caller, new("id")).RunAsync(entries, default)).Refusal,
            .. batch.Select(result => result.Refusal),
        ];
        Assert.All(refusals, refusal => Assert.IsType<Refusal.Forbidden>(refusal));
    }

    [Theory]
    [InlineData("_/tokens")]
    [InlineData("_/apps/shop/")]
    [InlineData("_/membership/")]
    public async Task No_grant_lists_or_watches_the_keys_of_the_store(string prefix)
    {
        var caller = new Caller(Grant.Everything("a test"), FrontEndRules.Default);
        Assert.IsType<Refusal.NotAPrefix>((await _engine.ListAsync(caller, new(prefix, null, 1), default)).Refusal);
        Assert.IsType<Refusal.NotAPrefix>((await _engine.WatchAsync(caller, new(prefix), default)).Refusal);
    }

    [Fact]
    public async Task A_take_gets_a_key_that_is_longer_than_its_caller_may_name()
    {
        var time = TimeProvider.System;
        using var engine = TestEngine.Over(new MemoryStore(time), time, new() { MaxKeyBytes = 6 });
        var caller = new Caller(Grant.Everything("a test"), FrontEndRules.Default);
        await engine.ChangeAsync(caller, Other, Put, default);
        var limited = caller with { Rules = new() { HasNodeLimits = true } };
        var taken = (await engine.TakeAsync(limited, new("other/", null, 1), null, _ => 0, default)).OrThrow();
        Assert.Equal((true, Other), (taken!.Outcome is Outcome.Committed, taken.Entry!.Key));
    }

    [Fact]
    public async Task A_grant_for_one_application_does_not_list_the_others()
    {
        var caller = new Caller(new("a token", Role.Read, ["_/apps/shop/"]), new()) { Application = "shop" };
        Assert.IsType<Refusal.Forbidden>((await _engine.ApplicationsAsync(caller, default)).Refusal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_draft_appends_to_JSON_only_for_a_front_end_that_ignores_media_types(bool ignores)
    {
        var caller = new Caller(Grant.Everything("a test"), new() { IgnoresMediaTypes = ignores });
        var draft = new KeyDraft(_engine, caller, new(Value.FromJson(1), 1, null));
        Assert.Equal(ignores, draft.Append(Value.FromText("x")) is Outcome.Committed);
        Assert.Equal(ignores ? Value.FromText("1x") : Value.FromJson(1), draft.String);
    }
}
