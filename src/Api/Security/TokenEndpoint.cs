using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Security;

/// <summary>
/// GET, POST and DELETE /_/tokens. Who creates a token sends its hash: the secret does not leave the creator's machine.
/// </summary>
internal sealed class TokenEndpoint(Gate gate, TimeProvider clock, ISystemStore? store = null)
{
    private const string Methods = "GET, HEAD, POST, DELETE";
    private const int LongestBody = 64 * 1024;

    /// <summary>Others may change the table at the same time.</summary>
    private const int Attempts = 10;

    public async ValueTask<Problem?> AnswerAsync(HttpContext context, QueryText query)
    {
        var method = context.Request.Method;
        if (method is not ("GET" or "HEAD" or "POST" or "DELETE")) return Problems.NotAllowed(method, Methods);
        if (store is null || gate.Tokens is null) return Problems.NoTokens();
        return method switch
        {
            "POST" => await CreateAsync(context, store, gate.Tokens),
            "DELETE" => await RevokeAsync(context, query, store, gate.Tokens),
            _ => await ListAsync(context, store),
        };
    }

    private static async ValueTask<Problem?> ListAsync(HttpContext context, ISystemStore store)
    {
        var read = await store.GetAsync(TokenTable.Name, context.RequestAborted);
        if (read is ReadResult.Unavailable { Reason: var reason }) return ResultMap.Unavailable(reason);
        var table = read is ReadResult.Found { Value: var value } ? TokenTable.Of(value) : TokenTable.Empty;
        context.Response.Headers.CacheControl = "no-cache";
        var body = JsonBody.Rent();
        JsonSerializer.Serialize(body.Writer, table, TokenJson.Default.TokenTable);
        await body.SendAsync(context);
        return null;
    }

    private async ValueTask<Problem?> CreateAsync(HttpContext context, ISystemStore store, TokenCache cache)
    {
        var draft = await ReadAsync(context);
        if (draft.Problem is { } problem) return problem;
        var token = draft.Value!.ToToken(clock.GetUtcNow());
        var refusal = await ChangeAsync(context, store, cache, tokens => tokens switch
        {
            // The answer to the first attempt was lost.
            _ when tokens.Any(token.IsSameAs) => (AccessToken[])[.. tokens],
            _ when tokens.Any(t => t.Name == token.Name || t.Hash == token.Hash) => Problems.TokenExists(token.Name),
            { Count: >= TokenTable.MaxTokens } => Problems.TooManyTokens(TokenTable.MaxTokens),
            _ => (AccessToken[])[.. tokens, token],
        });
        if (refusal is null) context.Response.StatusCode = StatusCodes.Status201Created;
        return refusal;
    }

    private async ValueTask<Problem?> RevokeAsync(
        HttpContext context, QueryText query, ISystemStore store, TokenCache cache)
    {
        var name = query.Find("name");
        if (name.Problem is { } problem) return problem;
        if (name.Value is not { } revoked) return Problems.BadRequest("Name the token: /_/tokens?name=web.");
        var refusal = await ChangeAsync(context, store, cache, tokens => tokens.Any(t => t.Name == revoked)
            ? (AccessToken[])[.. tokens.Where(t => t.Name != revoked)]
            : Problems.NoSuchToken(revoked));
        if (refusal is null) context.Response.StatusCode = StatusCodes.Status204NoContent;
        return refusal;
    }

    private async ValueTask<Problem?> ChangeAsync(
        HttpContext context, ISystemStore store, TokenCache cache,
        Func<IReadOnlyList<AccessToken>, Parsed<AccessToken[]>> change)
    {
        for (var attempt = 1; ; attempt++)
        {
            var read = await store.GetAsync(TokenTable.Name, context.RequestAborted);
            if (read is ReadResult.Unavailable { Reason: var reason }) return ResultMap.Unavailable(reason);
            var found = read as ReadResult.Found;
            var changed = change(found is null ? [] : TokenTable.Of(found.Value).Tokens);
            if (changed.Problem is { } problem) return problem;
            var table = new TokenTable(changed.Value!);
            if (table.ToValue() is not { } value) return Problems.TooManyTokens(TokenTable.MaxTokens);
            var result = await store.CompareAndSetAsync(
                TokenTable.Name, value, found?.Revision, CancellationToken.None);
            cache.Forget();
            if (result is WriteResult.Committed) return null;
            if (result is not WriteResult.ConditionFailed || attempt == Attempts) return ResultMap.ProblemOf(result);
        }
    }

    private static async ValueTask<Parsed<TokenDraft>> ReadAsync(HttpContext context)
    {
        var body = await RequestBody.ReadAsync(
            context, LongestBody,
            () => Problems.BadRequest($"The description of a token may have at most {LongestBody:N0} bytes."));
        if (body.Problem is { } problem) return problem;
        using (body.Value)
            try
            {
                var draft = JsonSerializer.Deserialize(body.Value!.Bytes, TokenJson.Default.TokenDraft) ?? new();
                return draft.Problem() is { } wrong ? Problems.BadRequest(wrong) : draft;
            }
            catch (JsonException e)
            {
                return Problems.BadRequest(
                    $"The body does not describe a token, at {Quoted.Short(e.Path ?? "$")}: send \"name\", \"hash\", "
                    + "\"role\" and, if it is limited to some keys, \"prefixes\" or \"application\", each once.");
            }
    }
}

/// <summary>
/// The body that creates a token. A member that it does not know is refused: without its prefixes, which may just be
/// misspelled, a token would be valid for all keys.
/// </summary>
/// <param name="Hash">SHA-256 of the token, in hexadecimal digits.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
internal sealed record TokenDraft(
    string? Name = null, string? Hash = null, Role Role = Role.None, IReadOnlyList<string>? Prefixes = null,
    string? Application = null)
{
    private const int MaxPrefixes = 100;
    private static readonly SearchValues<char> Digits = SearchValues.Create("0123456789abcdef");

    /// <returns>What is wrong with it; null if it describes a token.</returns>
    public string? Problem() => this switch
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

    /// <summary>
    /// An application is stored as a prefix: a node of an older version would ignore a member of its own, and take
    /// the token for one without limits.
    /// </summary>
    public AccessToken ToToken(DateTimeOffset now) => new(
        Name!, Hash!, Role,
        Application is { } name
            ? [.. (Prefixes ?? []).DefaultIfEmpty("").Select(prefix => Applications.PrefixOf(name) + prefix)]
            : Prefixes ?? [],
        now);
}
