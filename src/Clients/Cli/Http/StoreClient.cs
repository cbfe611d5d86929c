using System.Runtime.CompilerServices;
using System.Text.Json;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Http;

/// <summary>Sends a command's requests with the retries of the .NET client; failures become exit codes.</summary>
internal sealed class StoreClient : IDisposable
{
    public const string SettleAdvice = "To find out, run 'kv get --settled KEY'.";

    private readonly Sender _sender;
    private readonly RetryPolicy _policy;
    private readonly Func<RetryPolicy, Access, StoreClient> _with;

    public StoreClient(
        RetryPolicy policy, TimeProvider time, Random random, FailoverNotices notices, Access? access = null,
        IMoreServers? more = null)
    {
        (Access, More, _policy) = (access ?? Access.None, more, policy);
        _with = (retries, other) => new(retries, time, random, notices, other, more);
        var attempts = new Attempts(time, access: Access);
        Probes = new(attempts) { SearchServers = more is { ExpectsMore: true } ? more.Search : null };
        _sender = new(
            new(policy, time, random)
            {
                Health = Probes.HealthOf,
                Answered = (asked, answered) =>
                {
                    foreach (var server in asked)
                        if (Probes.WhySlow(server) is { } why)
                            notices.Failed(server, why, FailureCause.SlowNode);
                    notices.Answered(asked, answered);
                },
                Failed = (_, server, why, cause) =>
                {
                    notices.Failed(server, why, cause);
                    more?.Failed(server);
                },
            },
            attempts, Probes);
    }

    public Access Access { get; }

    public ServerProbes Probes { get; }

    /// <summary>
    /// Whether a command's --timeout sets how long to retry, even after refused connections. See
    /// <see cref="CliRetries"/>.
    /// </summary>
    public bool HasTimeout => _policy.RefusedPatience == _policy.Deadline;

    /// <summary>The source of further nodes to fail over to; null to use only the given servers.</summary>
    public IMoreServers? More { get; }

    /// <summary>Returns the chosen servers, followed by the other known nodes if failover is allowed.</summary>
    public IReadOnlyList<Server> ServersOf(ServerChoice choice) => choice.Failover && More is { Known: [_, ..] known }
        ? [.. choice.Servers.Concat(known).DistinctBy(server => server.Address)]
        : choice.Servers;

    /// <summary>Returns the servers with the slow and silent ones last, for a caller that sends by itself.</summary>
    public async Task<IReadOnlyList<Server>> RankAsync(ServerChoice choice, CancellationToken cancellation)
    {
        if (HasAlternatives(choice))
            await Probes.ProbeFirstAsync(() => ServersOf(choice), _policy.Deadline, cancellation);
        return [.. ServersOf(choice).OrderBy(Probes.HealthOf)];
    }

    /// <summary>A new client like this one for another application, or null for none; the caller disposes it.</summary>
    public StoreClient For(string? application) => With(Access with { Application = application });

    /// <summary>A new client like this one with other credentials; the caller disposes it.</summary>
    public StoreClient With(Access access) => _with(_policy, access);

    /// <summary>Creates a copy of this client with another timeout for each attempt. The caller disposes it.</summary>
    /// <param name="deadline">The time limit including retries; null to keep this client's.</param>
    public StoreClient WithAttemptsOf(TimeSpan timeout, TimeSpan? deadline = null) => _with(
        new()
        {
            Deadline = deadline ?? _policy.Deadline,
            RefusedPatience = _policy.RefusedPatience,
            AttemptTimeout = timeout,
        },
        Access);

    /// <returns>The final answer, success or not; never 503 or 504.</returns>
    /// <exception cref="CliException">The request was definitely not applied, or its outcome is unknown.</exception>
    public async Task<KvReply> SendAsync(
        ServerChoice choice, KvRequest request, CancellationToken cancellation)
    {
        var ended = await _sender.SendAsync(
            "command", ServersOf(choice), request, null, cancellation, later: () => ServersOf(choice),
            probesFirst: HasAlternatives(choice));
        if (ended is RetryResult<KvReply>.Answered && More is not null) await More.AnsweredAsync();
        return ended switch
        {
            RetryResult<KvReply>.Answered(var reply, _) => reply,
            RetryResult<KvReply>.Unavailable end => throw Unavailable(end, ServersOf(choice)),
            RetryResult<KvReply>.Unknown(var reason) end => throw new CliException(
                ExitCode.Unknown,
                UnknownOutcome(request, reason))
            {
                RetryFailedCondition = end.RetryFailedCondition,
            },
            var other => throw new InvalidOperationException($"{other} is not handled."),
        };
    }

    /// <summary>The message for an unknown outcome. It replaces the node's advice, which is meant for HTTP.</summary>
    private static string UnknownOutcome(KvRequest request, string reason)
    {
        var cause = reason.Replace(ResultTable.RetryAdvice.TrimEnd('.'), "", StringComparison.Ordinal).TrimEnd('.');
        var message = $"Outcome unknown: the change may have taken effect, or may still take effect ({cause}).";
        var changesKeys = !request.IsAboutCluster && (request.IdempotencyKey is not null || request.Operations > 0);
        return changesKeys ? $"{message} {SettleAdvice}" : message;
    }

    /// <returns>A successful answer.</returns>
    /// <exception cref="CliException">Any other result.</exception>
    public async Task<KvReply> SendAndCheckAsync(
        ServerChoice choice, KvRequest request, CancellationToken cancellation)
    {
        var reply = await SendAsync(choice, request, cancellation);
        return reply.Succeeded ? reply : throw FailureOf(reply);
    }

    /// <returns>Each page, valid until the next page is requested.</returns>
    /// <exception cref="CliException">A page could not be read.</exception>
    public async IAsyncEnumerable<JsonElement> PagesAsync(
        ServerChoice choice, ListQuery query, bool values, [EnumeratorCancellation] CancellationToken cancellation)
    {
        do
        {
            var reply = await SendAndCheckAsync(choice, KeyListing.Page(query, values), cancellation);
            using var page = JsonDocument.Parse(reply.Body, ValueJson.Deep);
            if (!KeyListing.Answers(query, page.RootElement)) throw CliException.Usage(KeyListing.NoRanges);
            query = query with { After = KeyListing.CursorOf(query, page.RootElement) };
            yield return page.RootElement;
        }
        while (query.After is not null);
    }

    public static CliException FailureOf(KvReply reply) =>
        new(ExitCodeOf(reply.Status, ProblemText.TypeOf(reply.Body)), ProblemText.Describe(reply))
        {
            Revision = reply.Revision,
            ProblemType = ProblemText.TypeOf(reply.Body),
        };

    /// <param name="type">The type of the problem, without the prefix that all have.</param>
    public static int ExitCodeOf(int status, string? type) => ResultTable.FromHttp(status, type)?.Status switch
    {
        _ when type == "no-snapshot" => ExitCode.Unavailable, // the command may simply be run again
        412 => ExitCode.ConditionFailed,
        503 or 507 => ExitCode.Unavailable,
        500 or 504 => ExitCode.Unknown,
        not null => ExitCode.Usage,
        null when type == "not-kept" => ExitCode.NotFound,
        null when type == "reserved" => ExitCode.Usage, // the node lacks the endpoint; no key is absent
        null => status == 404 ? ExitCode.NotFound : status is >= 400 and < 500 ? ExitCode.Usage : ExitCode.Internal,
    };

    public void Dispose() => _sender.Dispose();

    /// <summary>
    /// Whether another server could take the request, which makes probing first worth its round trip. Most commands end
    /// too soon to notice a slow server in any other way.
    /// </summary>
    private bool HasAlternatives(ServerChoice choice) =>
        ServersOf(choice).Count > 1 || (choice.Failover && More is { ExpectsMore: true });

    private static CliException Unavailable(RetryResult<KvReply>.Unavailable end, IReadOnlyList<Server> servers)
    {
        var (what, hint) = (servers, end.Unreached) switch
        {
            ([var one], true) => ($"{one} cannot be reached", " Omit --server to use any available node."),
            ([var one], false) => ($"{one} could not serve this", ""),
            (_, true) => (
                "No server can be reached", " Start the nodes with 'kv up', or name one with --server."),
            (_, false) => ("No server could serve this", ""),
        };
        var when = end.OutOfTime ? " within the deadline" : "";
        var why = servers is [var only] ? NodeMessage.WithoutName(only.Name, end.Reasons) : end.Reasons;
        return new(ExitCode.Unavailable, $"{what}{when} ({why}).{hint}");
    }
}

/// <summary>How long the command line retries: shorter than the client's defaults, because a user is waiting.</summary>
internal static class CliRetries
{
    extension(RetryPolicy)
    {
        /// <param name="seconds">
        /// The value of --timeout; null if it was not given: then refused connections are reported soon, for
        /// example after a mistyped address.
        /// </param>
        public static RetryPolicy Within(double? seconds)
        {
            var policy = new RetryPolicy { LostAnswerRetries = 1, RefusedPatience = TimeSpan.FromSeconds(2) };
            if (seconds is not { } given) return policy;
            policy.Deadline = policy.RefusedPatience = TimeSpan.FromSeconds(given);
            return policy;
        }

        /// <summary>
        /// Returns the retry policy for bulk loads, which waits long enough for a killed node to be restarted. Retrying
        /// the same put is harmless.
        /// </summary>
        public static RetryPolicy Patient(double? seconds) =>
            new()
            {
                Deadline = TimeSpan.FromSeconds(seconds ?? 30),
                RefusedPatience = TimeSpan.MaxValue,
                LostAnswerRetries = int.MaxValue,
            };
    }
}

/// <summary>Tells the user about a failover, once for each outage of a server.</summary>
internal sealed class FailoverNotices(TextWriter output)
{
    private readonly Lock _gate = new();
    private readonly HashSet<string> _missing = [];
    private readonly Dictionary<string, (string Why, FailureCause Cause)> _failures = [];

    /// <summary>Records a failed attempt.</summary>
    public void Failed(Server server, string why, FailureCause cause)
    {
        lock (_gate) _failures[server.Name] = (why.TrimEnd('.'), cause);
    }

    public void Answered(IReadOnlyList<Server> asked, Server answered)
    {
        var silent = asked.TakeWhile(s => s != answered).Select(s => s.Name).ToArray();
        lock (_gate)
        {
            _failures.Remove(answered.Name);
            _missing.Remove(answered.Name);
            if (silent.All(_missing.Contains)) return;
            _missing.UnionWith(silent);
            output.WriteLine($"{string.Join(", ", States(silent))}; {answered.Name} answered");
        }
    }

    /// <summary>
    /// Describes the servers that failed, such as "A and B are down" or "C does not serve (it reaches no majority)".
    /// </summary>
    private IEnumerable<string> States(string[] silent)
    {
        var down = silent.Where(s => _failures.GetValueOrDefault(s).Cause == FailureCause.ConnectionRefused).ToArray();
        if (down.Length > 0) yield return $"{string.Join(" and ", down)} {(down.Length > 1 ? "are" : "is")} down";
        foreach (var server in silent.Except(down)) yield return StateOf(server);
    }

    private string StateOf(string server) => _failures.GetValueOrDefault(server) switch
    {
        (null, _) => $"{server} did not answer",
        (var why, FailureCause.ForeignServer or FailureCause.Proxy) => NodeMessage.WithName(server, why),
        (var why, FailureCause.SlowNode) => $"{server} is slow ({why})",
        (var why, FailureCause.NotServing or FailureCause.Overloaded) =>
            $"{server} does not serve ({NodeMessage.WithoutName(server, why)})",
        var (why, _) => $"{server} did not answer ({NodeMessage.WithoutName(server, why)})",
    };
}
