using System.Buffers;
using System.Text.Json.Serialization;

namespace OrleansKv.Engine;

/// <summary>
/// A request to create an access token. Unknown JSON members are refused, because a misspelled "prefixes" would
/// otherwise create a token for all keys.
/// </summary>
/// <param name="Hash">SHA-256 of the token, in hexadecimal digits.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record TokenRequest(
    string? Name = null, string? Hash = null, Role Role = Role.None, IReadOnlyList<string>? Prefixes = null,
    string? Application = null)
{
    private const int MaxPrefixes = 100;
    private static readonly SearchValues<char> Digits = SearchValues.Create("0123456789abcdef");

    /// <returns>The validation error; null if the request is valid.</returns>
    internal string? Problem() => this switch
    {
        _ when !CertificateOwner.IsLabel(Name) => "The name of a token has 1 to 63 letters, digits and hyphens.",
        _ when Hash is not { Length: 64 } || Hash.AsSpan().ContainsAnyExcept(Digits) =>
            "The hash of a token is its SHA-256 in 64 hexadecimal digits, in lower case.",
        _ when !Enum.IsDefined(Role) || Role == Role.None => "The role of a token is read, write or admin.",
        { Prefixes: { Count: > 0 }, Role: Role.Admin } => "An admin token cannot be limited to prefixes.",
        { Application: not null, Role: Role.Admin } => "An admin token cannot be limited to an application.",
        { Application: { } name } when !Applications.IsName(name) => Applications.NameRule,
        { Prefixes.Count: > MaxPrefixes } => $"A token has at most {MaxPrefixes} prefixes.",
        { Prefixes: { } prefixes } when !prefixes.All(prefix => Key.TryCreate(prefix, out _, out _)) =>
            "Each prefix must be the beginning of a key.",
        _ => null,
    };

    /// <summary>Builds the token to store. A restriction to an application is stored as a prefix.</summary>
    internal AccessToken ToToken(DateTimeOffset now)
    {
        // Resolve a trailing '*' only here, never during a check, so that existing tokens do not gain permissions.
        string[] prefixes = [.. (Prefixes ?? []).Select(PrefixPattern.ToPrefix)];
        if (prefixes.Contains("")) prefixes = [];
        if (Application is { } name)
            prefixes = [.. prefixes.DefaultIfEmpty("").Select(prefix => Applications.PrefixOf(name) + prefix)];
        return new(Name!, Hash!, Role, prefixes, now);
    }
}
