using OrleansKv.Api.Console;

namespace OrleansKv.Api.Security;

/// <summary>What each endpoint needs. One that is not named here needs an admin.</summary>
internal static class EndpointNeeds
{
    private const string Reserved = "_/";

    /// <param name="name">The decoded path, as the router dispatches it.</param>
    /// <returns>A problem if the query does not say which keys are meant: the endpoint would refuse it too.</returns>
    public static Parsed<Need> Of(string method, string name, QueryText query)
    {
        var isRead = method is "GET" or "HEAD";
        if (isRead && ConsoleEndpoint.Has(name))
            return ConsoleEndpoint.IsPublic(name) ? Need.Nothing : new Need(Role.Read);
        switch (name)
        {
            case "" or "_/health/live" or "_/health/ready" or "_/openapi.json" or "_/docs" when isRead:
                return Need.Nothing;
            case "clear" when method == "POST" && !query.Has(PostRequest.Op):
                return new Need(Role.Admin);
            case "_/keys" or "_/backup" or "_/watch" when isRead:
            case "_/take" when method == "POST":
                var prefix = query.Find("prefix");
                return prefix.Problem is { } noPrefix ? noPrefix : OfKey(isRead, prefix.Value ?? "");
            case ApplicationEndpoint.All when isRead:
                return new Need(Role.Read, "");
            case "_/key":
                var key = query.Find("name");
                return key.Problem is { } noKey ? noKey : OfKey(isRead, key.Value ?? "");
            case "_/cluster" or "_/metrics" when isRead:
            case "_/batch" when method == "POST": // and each operation needs what it would need alone
                return new Need(Role.Read);
            default:
                return name.StartsWith(Reserved, StringComparison.Ordinal)
                    ? new Need(Role.Admin)
                    : OfKey(isRead, name);
        }
    }

    public static Need OfKey(bool isRead, string key) => new(isRead ? Role.Read : Role.Write, key);
}
