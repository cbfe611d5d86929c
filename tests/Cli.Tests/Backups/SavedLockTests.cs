using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Backups;

/// <summary>Rule R178: a restore or an import neither revives a lock nor takes one away.</summary>
public sealed class SavedLockTests : IAsyncLifetime
{
    private const string Holder = "locks/job/holder", Waiter = "locks/job/waiter-0000000000000000007";

    private static readonly Value Claim = new LockRecord("old", "1", 12).ToValue();

    private readonly long _expiry = DateTimeOffset.UtcNow.AddHours(1).ToUnixTimeMilliseconds();
    private ApiCluster _from = null!, _to = null!;

    private string Backup => _from.PathOf("backup");

    private string Export => _from.PathOf("export");

    public async Task InitializeAsync() =>
        (_from, _to) = (await ApiCluster.StartAsync(), await ApiCluster.StartAsync());

    public async Task DisposeAsync()
    {
        await _from.DisposeAsync();
        await _to.DisposeAsync();
    }

    [Theory]
    [InlineData("restore"), InlineData("restore", "--prefix", "locks/"), InlineData("import")]
    public async Task Another_cluster_has_no_holder_and_grants_the_lock_only_after_its_saved_expiry(
        string command, params string[] part)
    {
        await SaveLockAsync();
        var run = await _to.RunAsync([command, command == "import" ? Export : Backup, .. part]);
        Assert.Matches("2 (belonged to holders and waiters|lock|keys of locks)", $"{run.Error}");
        Assert.Equal(["locks/data/holder", Holder], _to.Entries.Keys.Order());
        Assert.Equal(_expiry, _to.Entries[Holder].ExpiresAt?.ToUnixTimeMilliseconds());
        using var client = new HttpKeyValueClient(_to.A.Address);
        Assert.Null(await client.GetLeaderAsync("job"));
        Assert.Null(await client.TryAcquireLockAsync("job"));

        _to.Clock.Offset = TimeSpan.FromHours(2);
        await using var lease = await client.TryAcquireLockAsync("job");
        Assert.NotNull(lease);
        if (command == "restore") Assert.True(lease.Token > 12); // an export has no revisions to continue from
    }

    [Theory]
    [InlineData("restore")]
    [InlineData("import")]
    public async Task A_lock_that_was_released_stays_free(string command)
    {
        await SaveLockAsync();
        foreach (var key in _from.Entries.Keys) await _from.DeleteAsync(key);
        Assert.Contains("lock", $"{(await BringBackAsync(command)).Error}");
        Assert.Equal(["locks/data/holder"], _from.Entries.Keys);
    }

    [Theory]
    [InlineData("restore", "job"), InlineData("restore", "data")]
    [InlineData("import", "job"), InlineData("import", "data")]
    public async Task A_live_holder_is_not_replaced_by_an_earlier_one_or_by_data(string command, string name)
    {
        await SaveLockAsync();
        foreach (var key in _from.Entries.Keys) await _from.DeleteAsync(key);
        using var client = new HttpKeyValueClient(_from.A.Address);
        await using var lease = await client.AcquireLockAsync(name, new() { Value = "new" });
        await BringBackAsync(command);
        Assert.Equal(new LockHolder("new", lease.Token), await client.GetLeaderAsync(name));
    }

    private Task<FakeTerminal> BringBackAsync(string command) => command == "import"
        ? _from.RunAsync("import", Export)
        : _from.RunAsync("restore", Backup, "--prefix", "*", "--replace");

    /// <summary>Saves a held lock with a waiter, and data that only has the name of a holder.</summary>
    private async Task SaveLockAsync()
    {
        await _from.SetAsync(Holder, Claim, _expiry);
        await _from.SetAsync(Waiter, Value.FromText("waiting"), _expiry);
        await _from.SetAsync("locks/data/holder", Value.FromText("data"), _expiry);
        await _from.RunAsync("backup", Backup);
        await _from.RunAsync("export", Export);
    }
}
