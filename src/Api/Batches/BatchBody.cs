using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Batches;

/// <summary>
/// Reads the body of a batch or transaction, a JSON object of arrays, and splits each array into its items. The body as
/// a whole must be valid JSON; each item is validated later.
/// </summary>
/// <param name="Noun">"batch" or "transaction", for error messages.</param>
/// <param name="Names">The names of the lists. At least one must be there.</param>
/// <param name="Shape">An example of a valid body, for error messages.</param>
internal sealed record BatchBody(string Noun, string[] Names, string Shape)
{
    public static readonly BatchBody OfBatch = new(
        "batch", ["operations"], "Send {\"operations\": [{\"op\": \"get\", \"key\": \"a\"}, ...]}.");

    public static readonly BatchBody OfTransaction = new(
        "transaction", ["if", "then", "else"],
        "Send {\"if\": [{\"key\": \"a\", \"ifMatch\": 7}], \"then\": [{\"op\": \"delete\", \"key\": \"a\"}], "
        + "\"else\": []}.");

    private static readonly JsonReaderOptions Options = new() { MaxDepth = ValueJson.Depth + 3 };

    /// <summary>Parses the items of a body that has been split.</summary>
    /// <param name="lists">For each named list, the byte range of each of its items in the body.</param>
    public delegate Parsed<T> Parser<T>(ReadOnlySpan<byte> body, List<Range>[] lists);

    private string Members => Problems.Either(Names.Select(name => $"\"{name}\""));

    public async ValueTask<Parsed<T>> ReadAsync<T>(HttpContext context, LimitOptions limits, Parser<T> parse)
    {
        var type = MediaTypes.OfBody(context.Request.ContentType);
        if (type.Problem is { } noType) return noType;
        if (type.Value != Value.Json)
            return Problems.UnsupportedType($"A {Noun} is JSON: send it with 'Content-Type: application/json'.");
        var limit = limits.MaxBatchBytes;
        var body = await RequestBody.ReadAsync(context, limit, () => Problems.TooLong(Noun, $"{limit:N0} bytes"));
        if (body.Problem is { } problem) return Qualified(problem);
        using (body.Value)
        {
            if (JsonCharset.ProblemOf(context.Request.ContentType, body.Value!.Bytes) is { } notUtf8) return notUtf8;
            var json = JsonText.WithoutMark(body.Value.Bytes);
            var lists = Split(json, limits.MaxBatchOperations);
            return lists.Problem is { } noLists ? Qualified(noLists) : parse(json, lists.Value!);
        }

        // The ids of a body that is not parsed cannot be looked up, so the refusal must not speak for all attempts.
        Problem Qualified(Problem refusal) => refusal.Status == StatusCodes.Status413PayloadTooLarge
            && context.Request.Headers.ContainsKey(IdempotencyHeaders.AgeHeader)
                ? refusal with { Detail = $"{refusal.Detail} An earlier attempt may have run under higher limits." }
                : refusal;
    }

    private Parsed<List<Range>[]> Split(ReadOnlySpan<byte> body, int maxItems)
    {
        if (JsonText.ProblemOf(body) is { } problem) return problem;
        var reader = new Utf8JsonReader(body, Options);
        try
        {
            return Read(ref reader, maxItems);
        }
        catch (JsonException error)
        {
            return JsonText.ProblemOf(error, body, Shape);
        }
    }

    private Parsed<List<Range>[]> Read(ref Utf8JsonReader reader, int maxItems)
    {
        reader.Read();
        if (reader.TokenType != JsonTokenType.StartObject)
            return Problems.BadRequest("The JSON body is not an object. " + Shape);
        var lists = new List<Range>?[Names.Length];
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var at = 0;
            while (at < Names.Length && !reader.ValueTextEquals(Names[at])) at++;
            if (at == Names.Length || lists[at] is not null)
                return Problems.BadRequest(
                    $"The JSON body may have no member other than {Members}. None may occur twice. {Shape}");
            reader.Read();
            // Serializers write null for a list that was left out.
            if (reader.TokenType == JsonTokenType.Null && Names.Length > 1) lists[at] = [];
            else if (reader.TokenType == JsonTokenType.StartArray) lists[at] = Elements(ref reader, maxItems + 1);
            else return Problems.BadRequest($"\"{Names[at]}\" is not an array. {Shape}");
            if (lists[at]!.Count > maxItems) return Problems.TooLong(Noun, $"{maxItems:N0} operations");
        }
        reader.Read(); // Detects text after the object, which is an error.
        return Array.TrueForAll(lists, list => list is null)
            ? Problems.BadRequest($"The JSON body has no {Members}. {Shape}")
            : Array.ConvertAll(lists, list => list ?? []);
    }

    private static List<Range> Elements(ref Utf8JsonReader reader, int most)
    {
        var elements = new List<Range>();
        while (elements.Count < most && reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            var start = (int)reader.TokenStartIndex;
            reader.Skip();
            elements.Add(start..(int)reader.BytesConsumed);
        }
        return elements;
    }
}
