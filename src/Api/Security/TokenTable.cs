using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace OrleansKv.Api.Security;

/// <summary>One token. The secret itself is not stored.</summary>
/// <param name="Hash">SHA-256 of the token, in hexadecimal digits: 256 random bits need no slower hash.</param>
/// <param name="Prefixes">What the keys begin with; empty: all keys.</param>
internal sealed record AccessToken(
    string Name, string Hash, Role Role, IReadOnlyList<string> Prefixes, DateTimeOffset Created)
{
    /// <summary>Whether the other one differs at most in the time at which it was created.</summary>
    public bool IsSameAs(AccessToken other) =>
        (Name, Hash, Role) == (other.Name, other.Hash, other.Role) && Prefixes.SequenceEqual(other.Prefixes);

    public Grant ToGrant() => new($"token {Name}", Role, Prefixes);
}

/// <summary>All tokens of the cluster: the value of one system key, so that one read checks every token.</summary>
internal sealed record TokenTable(IReadOnlyList<AccessToken> Tokens)
{
    /// <summary>Every node keeps the whole table in memory.</summary>
    public const int MaxTokens = 1000;

    /// <summary>The name of the system key.</summary>
    public const string Name = "tokens";

    public static readonly TokenTable Empty = new([]);

    private readonly Dictionary<string, AccessToken> _byHash = Tokens.ToDictionary(token => token.Hash);

    /// <returns>The token with this secret; null if there is none.</returns>
    public AccessToken? Find(string secret) => _byHash.GetValueOrDefault(HashOf(secret));

    public static string HashOf(string secret)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(Encoding.UTF8.GetBytes(secret), hash);
        return Convert.ToHexStringLower(hash);
    }

    /// <returns>Null if it is longer than a value may be.</returns>
    public Value? ToValue() =>
        JsonSerializer.SerializeToUtf8Bytes(this, TokenJson.Default.TokenTable) is { Length: <= Limits.ValueBytes } json
            ? new(json, Value.Json)
            : null;

    public static TokenTable Of(Value value) =>
        JsonSerializer.Deserialize(value.Bytes.Span, TokenJson.Default.TokenTable)!;
}

[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web, UseStringEnumConverter = true, AllowDuplicateProperties = false)]
[JsonSerializable(typeof(TokenTable))]
[JsonSerializable(typeof(TokenDraft))]
internal sealed partial class TokenJson : JsonSerializerContext;

/// <summary>Where the store keeps its own settings: keys that no client sees and no clear touches.</summary>
public interface ISystemStore
{
    /// <returns>Found or Absent, both linearizable; Unavailable if no majority answered.</returns>
    Task<ReadResult> GetAsync(string name, CancellationToken cancellationToken);

    /// <summary>Writes if the key still has this revision.</summary>
    /// <param name="revision">Null: only if the key does not exist.</param>
    Task<WriteResult> CompareAndSetAsync(
        string name, Value value, long? revision, CancellationToken cancellationToken);
}

/// <summary>
/// The first token of a new cluster, from the configuration of its nodes, so that it can be deployed without a command
/// on one of them.
/// </summary>
public static class FirstToken
{
    /// <summary>The name of the token, as that of 'kv token bootstrap'.</summary>
    public const string Name = "admin";

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Creates an admin token if no token was ever created. Waits until a majority answers.
    /// </summary>
    /// <returns>False if there is a table of tokens already, even an empty one, or the wait was canceled.</returns>
    public static async Task<bool> CreateAsync(
        ISystemStore store, string secret, TimeProvider time, CancellationToken cancellationToken)
    {
        var token = new AccessToken(Name, TokenTable.HashOf(secret), Role.Admin, [], time.GetUtcNow());
        var table = new TokenTable([token]).ToValue()!;
        using var pause = new PeriodicTimer(Pause, time);
        try
        {
            while (true)
            {
                switch (await store.CompareAndSetAsync(TokenTable.Name, table, null, cancellationToken))
                {
                    case WriteResult.Committed: return true;
                    case WriteResult.ConditionFailed: return false;
                }
                await pause.WaitForNextTickAsync(cancellationToken);
            }
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }
}
