using System.Globalization;
using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.History;

/// <summary>Lists, sets and ends the history policies at /_/history/policies.</summary>
internal sealed class PolicyEndpoint(StoreEngine engine)
{
    private const string Usage =
        "Send /_/history/policies?prefix=config/&count=10, optionally with &age=<seconds>, and no body.";

    public async ValueTask<Problem?> ListAsync(ApiRequest request)
    {
        var policies = await engine.ListPoliciesAsync(request.Caller, request.Aborted);
        if (policies.Refusal is { } refusal) return Problems.Of(refusal);
        return await JsonBody.SendObjectAsync(request.Context, json =>
        {
            json.WriteStartArray("policies"u8);
            foreach (var policy in policies.Value)
            {
                json.WriteStartObject();
                HistoryJson.Write(json, policy);
                json.WriteEndObject();
            }
            json.WriteEndArray();
        });
    }

    public async ValueTask<Problem?> SetAsync(ApiRequest request)
    {
        var policy = PolicyOf(request.Query);
        if (policy.Problem is { } problem) return problem;
        if (await RequestBody.UnwantedAsync(request.Context, Usage) is { } unwanted) return unwanted;
        return Answer(request, await engine.SetPolicyAsync(request.Caller, policy.Value!, request.Aborted));
    }

    public async ValueTask<Problem?> EndAsync(ApiRequest request)
    {
        var prefix = request.Query.Find("prefix");
        if (prefix.Problem is { } problem) return problem;
        if (prefix.Value is null)
            return Problems.BadRequest("Name the prefix of the policy: /_/history/policies?prefix=config/.");
        var ended = await engine.EndPolicyAsync(request.Caller, prefix.Value, request.Aborted);
        // A trailing '*' is tried as a wildcard only now, because a policy's prefix may end with a literal one.
        var keys = PrefixPattern.ToPrefix(prefix.Value);
        if (ended.Value is Outcome.ConditionFailed && keys != prefix.Value)
            ended = await engine.EndPolicyAsync(request.Caller, keys, request.Aborted);
        return ended.Value is Outcome.ConditionFailed
            ? Problems.NoSuchPolicy(prefix.Value)
            : Answer(request, ended);
    }

    private static Problem? Answer(ApiRequest request, Result<Outcome> result) =>
        result.Value is Outcome.Unknown(var reason) { IsForgotten: false }
            ? ResultMap.UnknownOutcome($"The policy may have been changed: {reason.TrimEnd('.')}.")
            : ResultMap.Answer(request.Context, result, StatusCodes.Status204NoContent);

    private static Parsed<HistoryPolicy> PolicyOf(QueryText query)
    {
        var (prefix, count, age) = (query.Find("prefix"), query.Find("count"), query.Find("age"));
        if ((prefix.Problem ?? count.Problem ?? age.Problem) is { } problem) return problem;
        if (prefix.Value is null) return Problems.BadRequest(Usage);
        if (!int.TryParse(count.Value, NumberStyles.None, CultureInfo.InvariantCulture, out var kept))
            return Problems.BadRequest($"The count must be a number from 1 to {Limits.HistoryRevisions}. {Usage}");
        if (age.Value is null) return new HistoryPolicy(PrefixPattern.ToPrefix(prefix.Value), kept);
        return double.TryParse(age.Value, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var seconds)
            && seconds >= 1 && seconds <= ApiLimits.TtlSeconds
                ? new HistoryPolicy(PrefixPattern.ToPrefix(prefix.Value), kept, Durations.FromSeconds(seconds))
                : Problems.BadRequest("The age must be a number of seconds, at least 1 and at most 100 years.");
    }
}
