using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Api.Http;

/// <summary>
/// Runs a command once for its Idempotency-Key, and replays its response to every other attempt (rule R183). A command
/// is a request that changes something other than the keys that it names, such as a clear.
/// </summary>
internal sealed class Commands(StoreEngine engine)
{
    /// <summary>Wraps the handler of a command that has no body.</summary>
    public Func<ApiRequest, ValueTask<Problem?>> Once(Func<ApiRequest, ValueTask<Problem?>> handler) =>
        request => RunAsync(request, "", handler);

    /// <summary>Returns the text by which <see cref="RunAsync"/> tells two bodies apart.</summary>
    public static string HashOf(ReadOnlySpan<byte> body) => Convert.ToHexString(SHA256.HashData(body));

    /// <summary>Runs a command, unless an attempt with the same idempotency key has been answered.</summary>
    /// <param name="body">The hash of the body, from <see cref="HashOf"/>.</param>
    public async ValueTask<Problem?> RunAsync(
        ApiRequest request, string body, Func<ApiRequest, ValueTask<Problem?>> handler)
    {
        var given = IdempotencyHeaders.Of(request.Headers, request.Query);
        if (given.Problem is { } noId) return noId;
        if (given.Value is not { Text: var key } || engine.ReceiptOf(IdOf(request, key, body)) is not { } receipt)
            return await handler(request);

        // A change of the voters may be what brings the majority back, so it must not depend on a receipt.
        var needsReceipt = !request.Route.WorksWithoutMajority;
        if (!await receipt.RefreshAsync() && needsReceipt) return ResultMap.ProblemOf(CommandReceipt.Unreadable);
        if (receipt.Answer is { } first) return await ReplayAsync(request.Context, first);

        var attempt = request with { Caller = request.Caller with { Command = receipt } };
        var (problem, response) = await CaptureAsync(attempt, handler);
        if (receipt.Answer is { } other) return await ReplayAsync(request.Context, other);
        if (problem is not null && !(needsReceipt && IsFinal(problem)))
        {
            if (problem.IsTransient) await receipt.WithdrawAsync();
            return problem;
        }

        // Without a stored answer, a delayed attempt could still undo what the client does next.
        if (!await receipt.FinishAsync(response) && needsReceipt)
            return ResultMap.UnknownOutcome("The receipt of the command could not be stored in time.");
        return await ReplayAsync(request.Context, receipt.Answer ?? response);
    }

    /// <summary>
    /// Whether a rejection depends on the state of the store. A delayed attempt might find another state, and succeed.
    /// </summary>
    private static bool IsFinal(Problem problem) =>
        problem.Status is StatusCodes.Status404NotFound or StatusCodes.Status409Conflict;

    /// <summary>
    /// Derives the command's id from the whole request, because the steps of one action may share an idempotency key.
    /// </summary>
    private static OperationId IdOf(ApiRequest request, string key, string body)
    {
        var (caller, sent) = (request.Caller, request.Context.Request);
        var text = string.Join(
            '\0', key, caller.Grant.Holder, sent.Method, caller.Application, request.Path, $"{sent.QueryString}", body);
        return OperationId.FromHash(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
    }

    /// <summary>Runs a handler, and returns its response encoded instead of sending it.</summary>
    private static async Task<(Problem?, Value Response)> CaptureAsync(
        ApiRequest request, Func<ApiRequest, ValueTask<Problem?>> handler)
    {
        var context = request.Context;
        var sending = context.Features.GetRequiredFeature<IHttpResponseBodyFeature>();
        using var body = new MemoryStream();
        var capturing = new StreamResponseBodyFeature(body);
        context.Features.Set<IHttpResponseBodyFeature>(capturing);
        try
        {
            var problem = await handler(request);
            if (problem is not null && IsFinal(problem)) await problem.WriteAsync(context);
            await capturing.CompleteAsync();
            var to = new ByteWriter(2 + (int)body.Length);
            to.Number(context.Response.StatusCode);
            to.Raw(body.ToArray());
            return (problem, new(to.WrittenMemory, context.Response.ContentType ?? Value.Binary));
        }
        finally
        {
            context.Features.Set(sending);
            (context.Response.ContentType, context.Response.ContentLength) = (null, null);
        }
    }

    private static async ValueTask<Problem?> ReplayAsync(HttpContext context, Value answer)
    {
        var from = new ByteReader(answer.Bytes.Span);
        var response = context.Response;
        response.StatusCode = (int)from.Number();
        var body = answer.Bytes[^from.Remaining..];
        if (body.IsEmpty) return null;
        response.ContentType = answer.ContentType;
        response.ContentLength = body.Length;
        response.Headers.XContentTypeOptions = "nosniff";
        await SlowClients.SendAsync(context, body);
        return null;
    }
}
