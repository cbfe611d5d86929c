using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Keys;

/// <summary>Handles the HTTP requests for a single key, with any method.</summary>
internal sealed class KeyEndpoint(StoreEngine engine, ReadEndpoint reads, WriteEndpoint writes)
{
    private const string Methods = "GET, HEAD, PUT, DELETE, POST";

    public ValueTask<Problem?> AnswerAsync(ApiRequest request) => AnswerAsync(request, request.Path);

    /// <summary>
    /// Handles a path below /_/ that matches no endpoint. It is reported as reserved, unless a legacy key of that name
    /// exists.
    /// </summary>
    public async ValueTask<Problem?> AnswerReservedAsync(ApiRequest request) => await AnswerAsync(request) switch
    {
        { Status: StatusCodes.Status404NotFound or StatusCodes.Status503ServiceUnavailable } =>
            Problems.Reserved(request.Path),
        var other => other,
    };

    /// <summary>
    /// Handles /_/key, which takes the key as a query parameter. A query arrives unchanged, whereas the server rejects
    /// %00 in a path, and many clients normalize "a/../b".
    /// </summary>
    public ValueTask<Problem?> AnswerNamedAsync(ApiRequest request)
    {
        var name = request.Query.Find("name");
        if (name.Problem is { } problem) return new(problem);
        return name.Value is { } key
            ? AnswerAsync(request, key)
            : new(Problems.BadRequest("Name the key: /_/key?name=my-key."));
    }

    private ValueTask<Problem?> AnswerAsync(ApiRequest request, string name)
    {
        var (method, query) = (request.Context.Request.Method, request.Query);
        var isRead = method is "GET" or "HEAD";
        var operation = method is "PUT" or "DELETE" or "POST" ? WriteEndpoint.OperationOf(method, query) : default;
        var key = engine.KeyOf(
            request.CallerForParsing, name, mustExist: isRead || operation.Value is { Deletes: true });
        if (key.Refusal is { } noKey) return new(Problems.Of(noKey));
        if (operation.Problem is { } noOperation) return new(noOperation);
        if (!isRead && operation.Value is null) return new(Problems.NotAllowed(method, Methods));
        return operation.Value is { } change
            ? writes.ChangeAsync(request, key.Value, change)
            : reads.AnswerAsync(request, key.Value);
    }
}
