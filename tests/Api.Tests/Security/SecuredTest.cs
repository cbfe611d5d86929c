using Microsoft.Extensions.Time.Testing;
using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests.Security;

/// <summary>A node that asks for tokens; the secret of each token is its name.</summary>
public abstract class SecuredTest : IAsyncLifetime
{
    private ApiNode? _node;

    protected FakeTimeProvider Time { get; } = new();

    private protected MemorySystem Settings { get; } = new();

    private protected ScriptedWatch Watch { get; } = new();

    protected FixedView View { get; } = new();

    private protected ApiNode Node => _node!;

    public async Task InitializeAsync()
    {
        Settings.Add(
            ("reader", Role.Read, []), ("writer", Role.Write, []), ("admin", Role.Admin, []),
            ("app-reader", Role.Read, ["app/"]), ("app-writer", Role.Write, ["app/", "ab/"]));
        _node = await ApiNode.StartAsync(
            new MemoryStore(Time), View, Time, watches: Watch, system: Settings);
    }

    public async Task DisposeAsync() => await Node.DisposeAsync();

    /// <param name="token">Null: none is sent.</param>
    protected Task<ApiAnswer> SendAsync(string? token, string method, string target, HttpContent? body = null) =>
        token is null
            ? Node.SendAsync(method, target, body)
            : Node.SendAsync(method, target, body, ("Authorization", $"Bearer {token}"));

    protected static StringContent Json(string text) => new(text, null, "application/json");
}
