using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Backups;

/// <summary>Lists, begins and ends restores at /_/restores. Their entries go to <see cref="BackupEndpoint"/>.</summary>
internal sealed class RestoreEndpoint(StoreEngine engine)
{
    /// <summary>The longest description of a restore: room for the names of thousands of applications.</summary>
    private const int LongestBody = 256 * 1024;

    public async ValueTask<Problem?> ListAsync(ApiRequest request)
    {
        var state = await engine.ReadRestoresAsync(request.Caller, request.Aborted);
        if (state.Refusal is { } refusal) return Problems.Of(refusal);
        var body = JsonBody.Rent();
        JsonSerializer.Serialize(body.Writer, state.Value, RestoreStateJson.Default.RestoreState);
        await body.SendAsync(request.Context);
        return null;
    }

    public async ValueTask<Problem?> BeginAsync(ApiRequest request)
    {
        var body = await RequestBody.ReadAsync(
            request.Context, LongestBody,
            () => Problems.BadRequest($"The description of a restore may have at most {LongestBody:N0} bytes."));
        if (body.Problem is { } problem) return problem;
        UnfinishedRestore? restore;
        using (body.Value) restore = Parse(body.Value!.Bytes);
        return restore is null
            ? Problems.BadRequest("The body does not describe a restore: use 'kv restore'.")
            : Answer(request, await engine.BeginRestoreAsync(request.Caller, restore, request.Aborted));
    }

    public async ValueTask<Problem?> EndAsync(ApiRequest request)
    {
        const string Usage = "Name the restore: DELETE /_/restores?id=ID, with &finished if all its keys were sent.";
        var (named, finished) = (request.Query.Find("id"), request.Query.Flag("finished"));
        if ((named.Problem ?? finished.Problem) is { } problem) return problem;
        if (!Guid.TryParse(named.Value, out var id)) return Problems.BadRequest(Usage);
        return Answer(request, await engine.EndRestoreAsync(request.Caller, id, finished.Value, request.Aborted));
    }

    private static Problem? Answer(ApiRequest request, Result<Outcome> result) =>
        ResultMap.Answer(request.Context, result, StatusCodes.Status204NoContent);

    private static UnfinishedRestore? Parse(ReadOnlySpan<byte> json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, RestoreStateJson.Default.UnfinishedRestore);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
