using OrleansKv.Client;
using static OrleansKv.WriteResult;

namespace OrleansKv.TestKit;

/// <summary>
/// Operations on the key "k" as every front end spells them, and how they end. The tests named OperationTests run each
/// case through their front ends: alone and in a batch, again with the same id, after a lost answer, on an expired key,
/// and below its feature level.
/// </summary>
internal static class OperationCases
{
    /// <summary>The media type of text, as it is forwarded.</summary>
    private const string TextType = "19746578742F706C61696E3B20636861727365743D7574662D38";

    private static readonly Committed Changed = new(0, false);

    public static IReadOnlyList<OperationCase> All { get; } =
    [
        .. Counts(),
        .. Comparisons(),
        .. Removals(),
        .. Appends(),
    ];

    public static IEnumerable<object[]> Names => All.Select(found => new object[] { found.Name });

    /// <summary>Texts in If-Match that are no condition.</summary>
    public static IEnumerable<object[]> MalformedTags =>
    [
        ["sha256:abc"], ["sha256:" + new string('0', 63) + "g"], ["value:100%"], ["value:%zz"],
        ["value:a\", \"value:b"], ["other:a"],
    ];

    public static OperationCase Named(string name) => All.Single(found => found.Name == name);

    private static Value Text(string text) => Value.FromText(text);

    private static IEnumerable<OperationCase> Counts()
    {
        var by2 = new Spelling(
            new BatchOperation.Increment("k", 2), "POST /k?op=increment&by=2", """ "op":"increment","by":2 """,
            "incr k 2", "INCR k 2", "0000" + "01" + "0000" + "00" + "00000000" + "04" + "00" + "00");
        yield return new("a sum", by2, Text("40"), Changed with { Number = 42 }, Text("42"), 200, "\"value\":42", "42");
        yield return new("the first sum", by2, null, new Committed(0, true, 2), Value.FromJson(2), 201, ":2,", "2");
        yield return new("a sum of text", by2, Text("x"), new NotANumber(0), Text("x"), 409, "not-a-number", "integer");
    }

    private static IEnumerable<OperationCase> Comparisons()
    {
        const string Digest = "7dc9e213e6276d0155b44b23e6024c52a7985949d259bfc917f5e6f61b95bf5b";
        var tag = "47" + Convert.ToHexString(System.Text.Encoding.ASCII.GetBytes("sha256:" + Digest));
        var options = new WriteOptions { Condition = Condition.ValueEquals("a+\"é") };
        var set = new Spelling(
            new BatchOperation.Set("k", Text("new"), options), "PUT /k",
            """ "op":"put","value":"new","contentType":"text/plain; charset=utf-8","ifMatch":"value:a+%22é" """,
            "set k new --if-value a+\"é", "SET k new IFEQ 'a+\"é'",
            "0000" + "00" + "04" + tag + "00" + "00000000" + "00" + "00" + "01" + TextType + "036E6577")
        { IfMatch = "\"value:a+%22%C3%A9\"" };
        var delete = new Spelling(
            new BatchOperation.Delete("k", options), "DELETE /k", $""" "op":"delete","ifMatch":"sha256:{Digest}" """,
            "del k --if-value a+\"é", "DEL k IFEQ 'a+\"é'",
            "0000" + "00" + "04" + tag + "00" + "00000000" + "00" + "00" + "00")
        { IfMatch = $"\"sha256:{Digest.ToUpperInvariant()}\"" };
        var (same, other) = (Text("a+\"é"), Text("a \"é"));
        var (differs, absent) = (new ConditionFailed(0), new ConditionFailed(null));
        const string Failed = "condition-failed";
        yield return new("set if equal", set, same, Changed, Text("new"), 200, "revision", "replaced");
        yield return new("set if equal, but other", set, other, differs, other, 412, Failed, "value differs");
        yield return new("set if equal, but absent", set, null, absent, null, 412, Failed, "no value");
        yield return new("delete if equal", delete, same, Changed, null, 204, "", "deleted");
        yield return new("delete if equal bytes", delete, new(same.Bytes, "a/b"), Changed, null, 204, "", "deleted");
        yield return new("delete if equal, but other", delete, other, differs, other, 412, Failed, "value differs");
        yield return new("delete if equal, but absent", delete, null, absent, null, 412, Failed, "no value");
    }

    private static IEnumerable<OperationCase> Removals()
    {
        var take = new Spelling(
            new BatchOperation.GetAndDelete("k"), "POST /k?op=getdel", """ "op":"getdel" """, "getdel k", "GETDEL k",
            "0000" + "03" + "0100" + "00" + "00000000" + "00" + "00" + "00");
        (string Name, Value Value, string Answer, string Output)[] values =
        [
            ("text", Text("é"), "\"value\":\"é\",\"contentType\":\"text/plain", "é\n"),
            ("nothing", Text(""), "\"value\":\"\"", "\n"),
            ("JSON", new("{\"a\": 1}"u8.ToArray(), Value.Json), "\"value\":{\"a\": 1}", "{\"a\": 1}\n"),
            ("bytes", new(new byte[] { 0xff, 0 }, "a/b"), "\"value\":\"/wA=\",\"encoding\":\"base64\"", "/wA=\n"),
        ];
        foreach (var (name, value, answer, output) in values)
            yield return new($"taking {name}", take, value, Changed with { Value = value }, null, 200, answer, output);
        yield return new("taking no key", take, null, new ConditionFailed(null), null, 404, "no-such-key", "No such");
    }

    private static IEnumerable<OperationCase> Appends()
    {
        var cd = new Spelling(
            new BatchOperation.Append("k", Text("cd")), "POST /k?op=append",
            """ "op":"append","value":"cd","contentType":"text/plain; charset=utf-8" """, "append k cd", "APPEND k cd",
            "0000" + "04" + "0000" + "00" + "00000000" + "00" + "00" + "01" + TextType + "026364");
        yield return Grown("a longer text", Text("ab"), Text("abcd"));
        yield return Grown("longer bytes", new(new byte[] { 0xff }, "a/b"), new(new byte[] { 0xff, 99, 100 }, "a/b"));
        var most = new string('x', Limits.ValueBytes - 2);
        yield return Grown("the longest text", Text(most), Text(most + "cd"));
        yield return new("the first text", cd, null, new Committed(0, true, 2), Text("cd"), 201, "\"length\":2", "2");
        var full = Text(most + "x");
        yield return new("too long a text", cd, full, new TooLong(""), full, 409, "result-too-long", "at most 1048576");
        Value[] documents = [Value.FromJson("ab"), new("{}"u8.ToArray(), "application/Problem+JSON; charset=utf-8")];
        foreach (var json in documents)
            yield return new($"more {json.ContentType}", cd, json, new WrongType(""), json, 409, "wrong-type", "JSON");

        OperationCase Grown(string name, Value before, Value after) => new(
            name, cd, before, Changed with { Number = after.Bytes.Length }, after, 200,
            $"\"length\":{after.Bytes.Length},", $"{after.Bytes.Length}\n");
    }
}

/// <summary>One operation at every front end.</summary>
/// <param name="Request">Method and target; the body is the value of the operation.</param>
/// <param name="Members">Of its object in a batch, besides the key.</param>
/// <param name="Command">The arguments of kv.</param>
/// <param name="Line">At the prompt.</param>
/// <param name="Forwarded">Between peers, in hexadecimal, with the id 0: these bytes must never change.</param>
internal sealed record Spelling(
    BatchOperation Operation, string Request, string Members, string Command, string Line, string Forwarded)
{
    public string? IfMatch { get; init; }

    /// <summary>Without an id.</summary>
    public Change Change => Operation.Prepare().Change!;
}

/// <param name="Before">The value of the key; null: it has none.</param>
/// <param name="Result">With the revision 0, and an empty reason.</param>
/// <param name="Answer">A part of the JSON that HTTP answers.</param>
/// <param name="Output">A part of what kv prints.</param>
internal sealed record OperationCase(
    string Name, Spelling Spelling, Value? Before, WriteResult Result, Value? After, int Status, string Answer,
    string Output)
{
    public int ExitCode => Status switch
    {
        < 300 => 0,
        404 => 2,
        412 => 3,
        _ => 1,
    };

    /// <summary>A result without what differs between stores and front ends, as <see cref="Result"/> has it.</summary>
    public static WriteResult Plain(WriteResult result) => result switch
    {
        Committed committed => committed with { Revision = 0 },
        ConditionFailed { Revision: not null } => new ConditionFailed(0),
        NotANumber => new NotANumber(0),
        WrongType => new WrongType(""),
        TooLong => new TooLong(""),
        _ => result,
    };

    public static async Task<Value?> ValueAsync(IKeyValueStore store, string key = "k") =>
        (await store.GetAsync(Key.From(key), Consistency.Linearizable, default)).OrThrow()?.Value;

    public async Task ArrangeAsync(IKeyValueStore store, string key = "k")
    {
        if (Before is null) return;
        (await store.ChangeAsync(Key.From(key), Change.Set(new(1, 1), Before), default)).OrThrow(key);
    }

    /// <summary>Through a client, alone or in a batch.</summary>
    public async Task<WriteResult> RunAsync(IKeyValueClient client, bool isBatch, string key = "k")
    {
        var operation = Spelling.Operation with { Key = key };
        return Plain(isBatch
            ? ((BatchResult.Written)(await client.BatchAsync([operation]))[0]).Result
            : await client.TryChangeAsync(operation));
    }
}
