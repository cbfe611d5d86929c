using System.Runtime.CompilerServices;
using System.Text.Json;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Http;

/// <summary>Sends a command's requests with the retries of the .NET client; failures become exit codes.</summary>
internal sealed class StoreClient : IDisposable
{
    private readonly Sender _sender;
    private readonly Func<Access, StoreClient> _with;

    public StoreClient(
        RetryPolicy policy, TimeProvider time, Random random, FailoverNotices notices, Access? access = null)
    {
        Access = access ?? Access.None;
        _with = other => new(policy, time, random, notices, other);
        _sender = new(
            new(policy, time, random)
            {
                Answered = notices.Answered,
                Failed = (_, server, why) => notices.Failed(server, why, serves: true),
                Refused = (server, why) => notices.Failed(server, why, serves: false),
            },
            new(time, access: Access));
    }

    public Access Access { get; }

    /// <summary>A new client like this one for the ordinary keys; the caller disposes it.</summary>
    public StoreClient WithoutApplication() => _with(Access with { Application = null });

    /// <returns>The final answer, success or not; never 503 or 504.</returns>
    /// <exception cref="CliException">Unavailable (definitely not applied) or unknown.</exception>
    public async Task<KvReply> SendAsync(
        ServerChoice choice, KvRequest request, CancellationToken cancellation) =>
        await _sender.SendAsync("command", choice.Servers, request, null, cancellation) switch
        {
            Ending<KvReply>.Answered(var reply, _) => reply,
            Ending<KvReply>.Unavailable end => throw Unavailable(end, choice.Servers),
            Ending<KvReply>.Unknown(var reason) => throw new CliException(
                ExitCode.Unknown,
                $"Outcome unknown: the change may have taken effect, or may still take effect ({reason})."),
            var other => throw new InvalidOperationException($"{other} is not handled."),
        };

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
            using var page = JsonDocument.Parse(reply.Body, ValueEncoding.Deep);
            if (!KeyListing.Answers(query, page.RootElement)) throw CliException.Usage(KeyListing.NoRanges);
            yield return page.RootElement;
            query = query with { After = KeyListing.CursorOf(page.RootElement) };
        }
        while (query.After is not null);
    }

    public static CliException FailureOf(KvReply reply) =>
        new(ExitCodeOf(reply.Status, ProblemText.TypeOf(reply.Body)), ProblemText.Describe(reply))
        {
            Revision = reply.Revision,
        };

    /// <param name="type">Of the problem, without the prefix that all have.</param>
    public static int ExitCodeOf(int status, string? type) => status switch
    {
        404 => ExitCode.NotFound,
        412 => ExitCode.ConditionFailed,
        507 => ExitCode.Unavailable,
        >= 400 and < 500 => ExitCode.Usage,
        _ when type == ProblemText.Forgotten => ExitCode.Unknown,
        _ => ExitCode.Internal,
    };

    public void Dispose() => _sender.Dispose();

    private static CliException Unavailable(Ending<KvReply>.Unavailable end, IReadOnlyList<Server> servers)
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
