using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Engine.Tests;

/// <summary>The engine keeps the audit log itself, so a front end that logs nothing hides nothing.</summary>
public sealed class AuditTests : IDisposable
{
    private static readonly Caller Admin = new(Grant.Everything("a front end"), FrontEndRules.Default);

    private readonly FakeTimeProvider _time = new();
    private readonly NodeLog _log = new();
    private readonly StoreEngine _engine;

    public AuditTests() =>
        _engine = TestEngine.Over(new MemoryStore(_time), _time, system: new MemorySystem(), log: _log);

    public void Dispose()
    {
        _engine.Dispose();
        _log.Dispose();
    }

    [Fact]
    public async Task Every_change_that_needs_an_admin_is_logged_and_a_run_once_a_minute()
    {
        await AdministerAsync(Admin);
        string[] actions =
            ["clear", "create the token web", "revoke the token a%0Ab", "restore", "raise the revision floor"];
        Assert.Equal(actions.Select(action => $"Requested by a front end: {action}"), _log.Audit);
    }

    [Fact]
    public async Task A_request_that_its_front_end_has_recorded_gets_no_second_line()
    {
        await AdministerAsync(_engine.Audit.Record(Admin, (_, holder) => _log.Audit.Enqueue($"{holder} asks")));
        Assert.Equal(["a front end asks"], _log.Audit);
    }

    [Fact]
    public async Task A_run_hides_neither_another_holder_nor_another_action()
    {
        var other = Admin with { Grant = Grant.Everything("another") };
        foreach (var caller in new[] { Admin, other, Admin, other })
            await new RestoreRun(_engine, caller, new("id")).RunAsync([], default);
        await _engine.RaiseFloorAsync(Admin, 1, null, default);
        string[] lines = ["a front end: restore", "another: restore", "a front end: raise the revision floor"];
        Assert.Equal(lines.Select(line => $"Requested by {line}"), _log.Audit);
    }

    [Fact]
    public async Task A_range_delete_that_begins_with_a_cursor_is_logged()
    {
        foreach (var prefix in new[] { "a", "a", "b" })
            (await _engine.DeleteRangeAsync(Admin, new() { Prefix = prefix }, ".", default)).OrThrow();
        Assert.Equal(
            "ab".Select(name => $"Requested by a front end: a delete with prefix={name} (continued)"), _log.Audit);
    }

    [Fact]
    public async Task Forbidden_requests_are_not_logged()
    {
        await AdministerAsync(new(new("a writer", Role.Write, []), FrontEndRules.Default));
        Assert.Empty(_log.Audit);
    }

    private async Task AdministerAsync(Caller caller)
    {
        await _engine.ClearAsync(caller, 0, default);
        await _engine.Access.ListAsync(caller, default);
        await _engine.Access.CreateAsync(caller, new("web", TokenTable.HashOf("secret"), Role.Read), default);
        await _engine.Access.RevokeAsync(caller, "a\nb", default);
        for (var part = 0; part < 3; part++) await new RestoreRun(_engine, caller, new("id")).RunAsync([], default);
        _time.Advance(TimeSpan.FromMinutes(1));
        await _engine.RaiseFloorAsync(caller, 1, null, default);
    }
}
