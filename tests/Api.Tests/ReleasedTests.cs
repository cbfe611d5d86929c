using System.Text.Json;
using System.Text.RegularExpressions;
using OrleansKv.Api.Tests.Support;
using OrleansKv.Hosting.Options;
using OrleansKv.TestKit.HttpContract;

namespace OrleansKv.Api.Tests;

/// <summary>Nothing that was released is removed. Other tests compare these descriptions with the program.</summary>
public sealed partial class ReleasedTests : ApiTest
{
    /// <summary>The build fails unless these files list exactly the public members of a package.</summary>
    [Fact]
    public void The_packages_keep_their_public_members() => Released.IsKept("dotnet", Members());

    [Fact]
    public void A_node_keeps_its_options() => Released.IsKept(
        "options",
        from option in new OptionTable(new LimitOptions()).All
        from spelling in option.Words.Select(word => $"{option.Name} = {word}")
            .Concat([option.Name, option.Variable, option.Flag ?? option.Name])
        select spelling);

    /// <summary>A request that was refused as invalid may become valid.</summary>
    [Fact]
    public void The_contract_table_keeps_its_requests_and_the_members_of_their_answers() => Released.IsKept(
        "http",
        from row in ContractTable.Rows
        where row.Status is < 400 or 404 or 409 or 412 or 422
        let parts = row.Headers.Prepend(row.Target).Append(row.Type).Append(row.Body).OfType<string>().Select(Short)
        let exchange = $"{row.Method} {string.Join(" | ", parts)} -> {row.Status}"
        from member in Member().Matches(row.Answer ?? "").Select(found => $" {found.Value}").Append("")
        select exchange + member);

    [Fact]
    public async Task The_OpenAPI_document_keeps_its_operations_parameters_answers_and_members()
    {
        var root = (await GetAsync("/_/openapi.json")).Json;
        var operations =
            from path in root.GetProperty("paths").EnumerateObject()
            from method in path.Value.EnumerateObject()
            from line in Describe(root, $"{method.Name.ToUpperInvariant()} {path.Name}", method.Value)
            select line;
        var schemas = Children(root.GetProperty("components"), "schemas")
            .SelectMany(schema => Describe(root, schema.Name, schema.Value));
        Released.IsKept("openapi", operations.Concat(schemas));
    }

    [Fact]
    public void A_removal_fails_with_the_name_of_what_is_missing()
    {
        var failure = Assert.ThrowsAny<Xunit.Sdk.XunitException>(() => Released.IsKept(
            "dotnet", Members().Where(line => !line.Contains(".TryTouchAsync(", StringComparison.Ordinal))));
        Assert.Contains("OrleansKv.Client.IKeyValueClient.TryTouchAsync(", failure.Message, StringComparison.Ordinal);
    }

    private static IEnumerable<string> Members() =>
        from project in Directory.GetDirectories(Path.Combine(TestKit.Processes.Repository.Root, "src"))
        let lines = Directory.GetFiles(project, "PublicAPI.*.txt").SelectMany(File.ReadLines).ToHashSet()
        from line in lines
        where line is [not ('#' or '*'), ..] && !lines.Contains($"*REMOVED*{line}")
        select $"{Path.GetFileName(project)}: {line}";

    /// <summary>A line for the element and for all that has a name in it, except in a referenced schema.</summary>
    private static IEnumerable<string> Describe(JsonElement root, string name, JsonElement element)
    {
        if (element.ValueKind != JsonValueKind.Object) return [name];
        if (element.TryGetProperty("$ref", out var target) && target.GetString()!.Contains("/schemas/"))
            return [name];
        var at = Schema.Resolve(root, element);
        var named = new[] { "responses", "headers", "content", "properties" }.SelectMany(group => Children(at, group))
            .Select(child => ($"{name} > {child.Name}", child.Value));
        var parameters = Parts(at, "parameters").Select(parameter => Schema.Resolve(root, parameter))
            .Select(found => ($"{name} > {found.GetProperty("in")} {found.GetProperty("name")}", found));
        var unnamed = new[] { "requestBody", "schema", "items", "oneOf", "anyOf", "allOf" }
            .SelectMany(group => Parts(at, group)).Select(part => (name, part));
        var values = new[] { "operationId", "enum", "const" }.SelectMany(group => Parts(at, group));
        return named.Concat(parameters).Concat(unnamed).SelectMany(part => Describe(root, part.Item1, part.Item2))
            .Concat(values.Select(value => $"{name} = {value.GetRawText()}")).Append(name);
    }

    private static JsonProperty[] Children(JsonElement holder, string name) =>
        holder.TryGetProperty(name, out var group) ? [.. group.EnumerateObject()] : [];

    private static JsonElement[] Parts(JsonElement holder, string name) =>
        !holder.TryGetProperty(name, out var part) ? []
        : part.ValueKind == JsonValueKind.Array ? [.. part.EnumerateArray()]
        : [part];

    private static string Short(string text) =>
        (text.Length <= 100 ? text : $"{text[..60]}... ({text.Length})").ReplaceLineEndings(" ");

    [GeneratedRegex("\"[a-zA-Z]+\"(?=:)|urn:orleanskv:[a-z-]+")]
    private static partial Regex Member();
}
