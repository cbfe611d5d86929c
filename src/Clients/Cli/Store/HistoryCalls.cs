using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json;
using OrleansKv.Cli.Http;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Store;

/// <summary>
/// Sends the requests for key histories and their policies. Failures throw a <see cref="CliException"/>.
/// </summary>
internal sealed class HistoryCalls(StoreClient client, ServerChoice servers)
{
    private const string Policies = "/_/history/policies";

    /// <summary>
    /// The timeout for one attempt to change a policy, which takes about six seconds while a node is down.
    /// </summary>
    private static readonly TimeSpan PolicyTimeout = TimeSpan.FromSeconds(15);

    /// <summary>
    /// The timeout for a policy that keeps more than before, for which the node must first read all the keys it covers.
    /// </summary>
    private static readonly TimeSpan WideningTimeout = TimeSpan.FromMinutes(10);

    public async Task<KeyHistory> ReadAsync(Key key, CancellationToken cancellation) =>
        HistoryRequests.Read((await client.SendAndCheckAsync(servers, HistoryRequests.Get(key), cancellation)).Body);

    /// <summary>Lists the keys that have a value or a history, page by page and without their values.</summary>
    public async IAsyncEnumerable<ListedHistory[]> PagesAsync(
        string prefix, [EnumeratorCancellation] CancellationToken cancellation)
    {
        for (var cursor = ""; cursor is not null;)
        {
            var target = $"/_/histories?prefix={Uri.EscapeDataString(prefix)}&limit={Limits.PageKeys}&cursor={cursor}";
            var reply = await client.SendAndCheckAsync(servers, new(HttpMethod.Get, target), cancellation);
            using var page = JsonDocument.Parse(reply.Body);
            cursor = ValueJson.Text(page.RootElement, "cursor");
            yield return
            [
                .. page.RootElement.GetProperty("histories").EnumerateArray().Select(one =>
                    new ListedHistory(Key.Existing(ValueJson.Text(one, "key")!), HistoryJson.ReadHistory(one))),
            ];
        }
    }

    /// <summary>Purges one key, or all keys with a prefix, step by step.</summary>
    public async Task<PurgeReport> PurgeAsync(StoreCommand.Purge purge, CancellationToken cancellation)
    {
        var (text, report) = (Uri.EscapeDataString(purge.Text), new PurgeReport());
        try
        {
            for (var cursor = ""; cursor is not null;)
            {
                var target = purge.IsPrefix
                    ? $"/_/histories?{(text == "" ? "all" : $"prefix={text}")}&cursor={cursor}"
                    : $"/_/history?name={text}";
                var reply = await client.SendAndCheckAsync(servers, Change(HttpMethod.Delete, target), cancellation);
                using var step = JsonDocument.Parse(reply.Body);
                report.Add(step.RootElement);
                cursor = ValueJson.Text(step.RootElement, "cursor");
            }
            return report;
        }
        catch (CliException e) when (report.Keys > 0)
        {
            throw new CliException(
                e.Code, $"{e.Message} Purged at least {Print.Count(report.Keys, "key")}; run the command again.");
        }
    }

    public async Task<IReadOnlyList<HistoryPolicy>> PoliciesAsync(CancellationToken cancellation)
    {
        var reply = await client.SendAndCheckAsync(servers, new(HttpMethod.Get, Policies), cancellation);
        using var answer = JsonDocument.Parse(reply.Body);
        return [.. answer.RootElement.GetProperty("policies").EnumerateArray().Select(HistoryJson.ReadPolicy)];
    }

    /// <param name="policy">The policy. If it names no application, the client's is used.</param>
    public Task SetPolicyAsync(HistoryPolicy policy, CancellationToken cancellation)
    {
        var prefix = PrefixPattern.Of(policy.Prefix); // the node drops one star
        var target = $"{Policies}?prefix={Uri.EscapeDataString(prefix)}&count={policy.Count}"
            + (policy.Age is { } age ? string.Create(CultureInfo.InvariantCulture, $"&age={age.TotalSeconds}") : "");
        var request = Change(HttpMethod.Put, target) with { Application = policy.Application };
        return ChangePolicyAsync(request, cancellation);
    }

    public Task EndPolicyAsync(string prefix, CancellationToken cancellation) =>
        ChangePolicyAsync(Change(HttpMethod.Delete, $"{Policies}?prefix={Uri.EscapeDataString(prefix)}"), cancellation);

    /// <summary>Creates a command that is retried until its deadline.</summary>
    private static KvRequest Change(HttpMethod method, string target) =>
        KvRequest.Command(method, target) with { RepeatedAs = Repetition.AtRevision };

    private async Task ChangePolicyAsync(KvRequest request, CancellationToken cancellation)
    {
        using var patient = client.WithAttemptsOf(PolicyTimeout);
        try
        {
            await patient.SendAndCheckAsync(servers, request, cancellation);
        }
        catch (CliException e) when (e.Code == ExitCode.Unknown && !client.HasTimeout)
        {
            if (!await TryFinishAsync(request, cancellation)) throw;
        }
    }

    /// <summary>
    /// Retries a policy change with a long timeout, at a node that has just proved responsive. Returns whether it
    /// succeeded.
    /// </summary>
    private async Task<bool> TryFinishAsync(KvRequest request, CancellationToken cancellation)
    {
        try
        {
            var working = (await client.SendAndCheckAsync(servers, new(HttpMethod.Get, Policies), cancellation)).Server;
            using var patient = client.WithAttemptsOf(WideningTimeout, WideningTimeout);
            var reply = await patient.SendAsync(new([working], Failover: false), request, cancellation);
            return reply.Succeeded || (reply.Status == 404 && request.Method == HttpMethod.Delete);
        }
        catch (CliException)
        {
            return false;
        }
    }
}
