using System.Text.Json;
using OrleansKv.Cli.Http;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Backups;

/// <summary>The requests of /_/restores, for the client's application or else for the whole store.</summary>
internal sealed class RestoreCalls(StoreClient client, ServerChoice servers)
{
    private const string Path = "/_/restores";

    /// <summary>The timeout of one attempt at a change, which takes about six seconds while a node is down.</summary>
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(15);

    public async Task<RestoreState> ReadAsync(CancellationToken cancellation)
    {
        var reply = await client.SendAndCheckAsync(servers, new(HttpMethod.Get, Path), cancellation);
        return RestoreState.Read(reply.Body.Span);
    }

    /// <summary>Finds the unfinished restore of the client's application, or the one of the whole store.</summary>
    public async Task<UnfinishedRestore?> FindAsync(CancellationToken cancellation) =>
        (await ReadAsync(cancellation)).Unfinished.FirstOrDefault(one => one.Application == client.Access.Application);

    /// <summary>Begins a restore, and returns once the nodes reject clients' writes of the blocked keys.</summary>
    public Task BeginAsync(UnfinishedRestore restore, CancellationToken cancellation) => ChangeAsync(
        new(HttpMethod.Post, Path)
        {
            Body = JsonSerializer.SerializeToUtf8Bytes(restore, RestoreStateJson.Default.UnfinishedRestore),
            ContentType = Value.Json,
        },
        cancellation);

    public Task EndAsync(UnfinishedRestore restore, bool isFinished, CancellationToken cancellation) =>
        ChangeAsync(new(HttpMethod.Delete, $"{Path}?id={restore.Id:N}{(isFinished ? "&finished" : "")}"), cancellation);

    /// <summary>Sends a change. Repeats and late attempts are harmless, because each names its restore.</summary>
    private async Task ChangeAsync(KvRequest request, CancellationToken cancellation)
    {
        using var patient = client.WithAttemptsOf(ChangeTimeout);
        var reply = await patient.SendAsync(servers, request with { RepeatedAs = Repetition.AtRevision }, cancellation);
        if (reply.Status == 409) throw new CliException(ExitCode.ConditionFailed, ProblemText.Describe(reply));
        if (!reply.Succeeded) throw StoreClient.FailureOf(reply);
    }
}
