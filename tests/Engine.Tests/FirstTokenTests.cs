using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Engine.Tests;

public class FirstTokenTests
{
    private const string Secret = "0123456789abcdef0123456789abcdef";

    private readonly MemorySystem _settings = new();
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task It_is_created_once_and_may_do_everything()
    {
        Assert.True(await CreateAsync());
        Assert.Equal((FirstToken.Name, Role.Admin), await FindAsync(Secret));
        Assert.False(await CreateAsync("f" + Secret));
        Assert.Null(await FindAsync("f" + Secret));
    }

    /// <summary>A token that was revoked does not come back with a restart.</summary>
    [Fact]
    public async Task It_is_not_created_in_a_cluster_that_has_had_tokens()
    {
        _settings.Add();
        Assert.False(await CreateAsync());
        Assert.Null(await FindAsync(Secret));
    }

    [Fact]
    public async Task It_waits_for_a_majority()
    {
        _settings.IsDown = true;
        var created = CreateAsync();
        for (var i = 0; i < 3; i++) _time.Advance(TimeSpan.FromSeconds(1));
        Assert.False(created.IsCompleted);
        _settings.IsDown = false;
        await Poll.UntilAsync("it is created", () =>
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            return created.IsCompleted;
        });
        Assert.True(await created);
    }

    private Task<bool> CreateAsync(string secret = Secret) =>
        FirstToken.CreateAsync(_settings, secret, _time, CancellationToken.None);

    private async Task<(string, Role)?> FindAsync(string secret)
    {
        var found = await new TokenCache(_settings, _time).FindAsync(secret);
        return found.Value is { } token ? (token.Name, token.Role) : null;
    }
}
