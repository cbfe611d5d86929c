using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace OrleansKv.Engine;

/// <summary>A stored access token: its name, hash and permissions. The secret itself is not stored.</summary>
/// <param name="Hash">SHA-256 of the token, in hexadecimal digits: 256 random bits need no slower hash.</param>
/// <param name="Prefixes">The key prefixes to which the token is limited; empty for all keys.</param>
internal sealed record AccessToken(
    string Name, string Hash, Role Role, IReadOnlyList<string> Prefixes, DateTimeOffset Created)
{
    /// <summary>Whether the other token equals this one, apart from its creation time.</summary>
    public bool IsSameAs(AccessToken other) =>
        (Name, Hash, Role) == (other.Name, other.Hash, other.Role) && Prefixes.SequenceEqual(other.Prefixes);

    public Grant ToGrant() => new($"token {Name}", Role, Prefixes);
}

/// <summary>All tokens of the cluster: the value of one system key, so that one read checks every token.</summary>
internal sealed record TokenTable(IReadOnlyList<AccessToken> Tokens)
{
    /// <summary>The maximum number of tokens. Every node keeps the whole table in memory.</summary>
    public const int MaxTokens = 1000;

    /// <summary>The name of the system key that stores the token table.</summary>
    public const string Name = "tokens";

    private readonly Dictionary<string, AccessToken> _byHash = Tokens.ToDictionary(token => token.Hash);

    /// <returns>The token with this secret; null if there is none.</returns>
    public AccessToken? Find(string secret) => _byHash.GetValueOrDefault(HashOf(secret));

    public static string HashOf(string secret)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(Encoding.UTF8.GetBytes(secret), hash);
        return Convert.ToHexStringLower(hash);
    }

    /// <returns>The serialized table; null if it has too many tokens, or is longer than a value may be.</returns>
    public Value? ToValue()
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(this, TokenJson.Default.TokenTable);
        return Tokens.Count <= MaxTokens && json.Length <= Limits.ValueBytes ? new(json, Value.Json) : null;
    }

    /// <summary>Parses the stored table.</summary>
    /// <param name="read">The result of reading its system key: Found, or Absent for an empty table.</param>
    public static TokenTable Of(ReadResult read) => read is ReadResult.Found { Value.Bytes: var json }
        ? JsonSerializer.Deserialize(json.Span, TokenJson.Default.TokenTable)!
        : new([]);
}

[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web, UseStringEnumConverter = true, AllowDuplicateProperties = false)]
[JsonSerializable(typeof(TokenTable))]
[JsonSerializable(typeof(TokenRequest))]
internal sealed partial class TokenJson : JsonSerializerContext;
