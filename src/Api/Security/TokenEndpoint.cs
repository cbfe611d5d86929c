using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Security;

/// <summary>
/// Lists, creates and revokes access tokens at /_/tokens. The creator sends only the token's hash, so the secret stays
/// on its machine.
/// </summary>
internal sealed class TokenEndpoint(StoreEngine engine, Commands commands)
{
    private const int LongestBody = 64 * 1024;

    private Problem? NoTokens => engine.Access.HasTokens ? null : Problems.Of(new Refusal.NoTokens());

    public async ValueTask<Problem?> ListAsync(ApiRequest request)
    {
        var table = await engine.Access.ListAsync(request.Caller, request.Aborted);
        if (table.Refusal is { } refusal) return Problems.Of(refusal);
        request.Context.Response.Headers.CacheControl = "no-cache";
        var body = JsonBody.Rent();
        JsonSerializer.Serialize(body.Writer, table.Value, TokenJson.Default.TokenTable);
        await body.SendAsync(request.Context);
        return null;
    }

    public async ValueTask<Problem?> CreateAsync(ApiRequest request)
    {
        var wanted = NoTokens ?? await ReadAsync(request.Context);
        if (wanted.Problem is { } problem) return problem;
        var body = Commands.HashOf(JsonSerializer.SerializeToUtf8Bytes(wanted.Value!, TokenJson.Default.TokenRequest));
        return await commands.RunAsync(request, body, async attempt => ResultMap.Answer(
            attempt.Context, await engine.Access.CreateAsync(attempt.Caller, wanted.Value!, attempt.Aborted),
            StatusCodes.Status201Created));
    }

    public async ValueTask<Problem?> RevokeAsync(ApiRequest request)
    {
        var name = request.Query.Find("name");
        if ((NoTokens ?? name.Problem) is { } problem) return problem;
        if (name.Value is not { } revoked) return Problems.BadRequest("Name the token: /_/tokens?name=web.");
        return ResultMap.Answer(
            request.Context, await engine.Access.RevokeAsync(request.Caller, revoked, request.Aborted),
            StatusCodes.Status204NoContent);
    }

    private static async ValueTask<Parsed<TokenRequest>> ReadAsync(HttpContext context)
    {
        var body = await RequestBody.ReadAsync(
            context, LongestBody,
            () => Problems.BadRequest($"The description of a token may have at most {LongestBody:N0} bytes."));
        if (body.Problem is { } problem) return problem;
        using (body.Value)
            try
            {
                return JsonSerializer.Deserialize(body.Value!.Bytes, TokenJson.Default.TokenRequest) ?? new();
            }
            catch (JsonException e)
            {
                return Problems.BadRequest(
                    $"The body does not describe a token, at {Quoted.Short(e.Path ?? "$")}: send \"name\", \"hash\", "
                    + "\"role\" and, if it is limited to some keys, \"prefixes\" or \"application\", each once.");
            }
    }
}
