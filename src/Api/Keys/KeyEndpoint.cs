using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Options;

namespace OrleansKv.Api.Keys;

/// <summary>Requests for one key, with any method.</summary>
internal sealed class KeyEndpoint(KeyNames names, ReadEndpoint reads, WriteEndpoint writes)
{
    private const string Methods = "GET, HEAD, PUT, DELETE, POST";

    public ValueTask<Problem?> AnswerAsync(HttpContext context, string name, QueryText query)
    {
        var method = context.Request.Method;
        var isRead = method is "GET" or "HEAD";
        var operation = method is "PUT" or "DELETE" or "POST" ? WriteEndpoint.OperationOf(method, query) : default;
        var parsed = names.Parse(name, mustExist: isRead || operation.Value is { Deletes: true });
        if (parsed.Problem is { } noKey) return new(noKey);
        if (operation.Problem is { } noOperation) return new(noOperation);
        if (!isRead && operation.Value is null) return new(Problems.NotAllowed(method, Methods));
        if (method != "POST" && query.Has(WriteEndpoint.Op))
            return new(Problems.BadRequest($"The query parameter 'op' is only for POST, not for {method}."));
        return operation.Value is { } change
            ? writes.ChangeAsync(context, parsed.Value, change, query)
            : reads.AnswerAsync(context, parsed.Value, query);
    }

    /// <summary>A path below /_/ that is no endpoint is a mistake, unless a legacy key of that name is found.</summary>
    public async ValueTask<Problem?> AnswerReservedAsync(HttpContext context, string name, QueryText query) =>
        await AnswerAsync(context, name, query) switch
        {
            { Status: StatusCodes.Status404NotFound or StatusCodes.Status503ServiceUnavailable } =>
                Problems.Reserved(name),
            var other => other,
        };

    /// <summary>
    /// The key as a query parameter: the server rejects %00 in a path, and many clients fold "a/../b" before they send
    /// it; a query arrives unchanged.
    /// </summary>
    public ValueTask<Problem?> AnswerNamedAsync(HttpContext context, QueryText query)
    {
        var name = query.Find("name");
        if (name.Problem is { } problem) return new(problem);
        return name.Value is { } key
            ? AnswerAsync(context, key, query)
            : new(Problems.BadRequest("Name the key: /_/key?name=my-key."));
    }
}

/// <summary>Decides which names are valid keys.</summary>
internal sealed record KeyNames
{
    public KeyNames(IOptions<ApiOptions> options) => MaxBytes = options.Value.MaxKeyBytes;

    public int MaxBytes { get; init; }

    /// <summary>False for an application, which never had any.</summary>
    public bool HasLegacyKeys { get; init; } = true;

    /// <param name="mustExist">The request reads or deletes: it may name a legacy key.</param>
    public Parsed<Key> Parse(string name, bool mustExist)
    {
        if (mustExist && HasLegacyKeys && Key.TryCreateExisting(name, out var old, out _) && old.IsLegacy) return old;
        if (!Key.TryCreate(name, out var key, out var error))
            return error == KeyError.Reserved ? Problems.Reserved(name) : Problems.NotAKey(error);
        return MaxBytes < Limits.KeyBytes && Encoding.UTF8.GetByteCount(name) > MaxBytes
            ? Problems.KeyTooLong(MaxBytes)
            : key;
    }
}
