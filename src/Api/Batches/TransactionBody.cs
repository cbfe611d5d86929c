namespace OrleansKv.Api.Batches;

/// <summary>The parsed body of POST /_/txn. Unlike in a batch, one invalid item fails the whole request.</summary>
internal sealed record TransactionBody(KeyCondition[] If, BatchItem[] Then, BatchItem[] Else)
{
    private static readonly string[] OfComparison = ["key", "ifMatch", "ifNoneMatch"];

    private delegate Parsed<T> ItemParser<T>(ReadOnlySpan<byte> json, StoreEngine engine, Caller caller);

    public static Parsed<TransactionBody> Parse(
        ReadOnlySpan<byte> body, List<Range>[] lists, StoreEngine engine, Caller caller)
    {
        var tests = Items<KeyCondition>(body, 0, Comparison);
        if (tests.Problem is { } noTest) return noTest;
        var (then, otherwise) = (Items<BatchItem>(body, 1, Operation), Items<BatchItem>(body, 2, Operation));
        return (then.Problem ?? otherwise.Problem) is { } problem
            ? problem
            : new TransactionBody(tests.Value!, then.Value!, otherwise.Value!);

        Parsed<T[]> Items<T>(ReadOnlySpan<byte> json, int list, ItemParser<T> parse)
        {
            var items = new T[lists[list].Count];
            for (var i = 0; i < items.Length; i++)
            {
                var item = parse(json[lists[list][i]], engine, caller);
                if (item.Problem is { } invalid) return At(invalid, BatchBody.OfTransaction.Names[list], i);
                items[i] = item.Value!;
            }
            return items;
        }
    }

    /// <summary>
    /// Turns one item's error into the transaction's error, by adding the item's list, index and key.
    /// </summary>
    public static Problem At(Problem problem, string list, int index, Key? key = null) => problem with
    {
        Detail = $"{list}[{index}]{(key is null ? "" : $", key '{key}'")}: {problem.Detail}",
        Extension = json =>
        {
            json.WriteString("list"u8, list);
            json.WriteNumber("index"u8, index);
            if (key is { } named) json.WriteString("key"u8, named.Text);
            if (problem.Revision is { } revision) json.WriteNumber("revision"u8, revision);
        },
    };

    public TransactionRequest ToRequest(Idempotency? idempotency) =>
        new(If, Array.ConvertAll(Then, OperationOf), Array.ConvertAll(Else, OperationOf)) { Idempotency = idempotency };

    /// <summary>
    /// Converts an item for the engine. A delete loses its implied condition that the key exists, so that a missing key
    /// does not fail the transaction.
    /// </summary>
    private static KeyOperation OperationOf(BatchItem item) => item.Operation.Change is { IsDelete: true } delete
        ? item.Operation with { Change = delete with { Condition = item.Given } }
        : item.Operation;

    private static Parsed<BatchItem> Operation(ReadOnlySpan<byte> json, StoreEngine engine, Caller caller) =>
        BatchItem.Parse(json, engine, caller, isInTransaction: true) switch
        {
            { Value.Operation.Change.Fingerprint: > 0 } => Problems.BadRequest(
                "An operation of a transaction has no \"idempotencyKey\": send one Idempotency-Key for all."),
            var item => item,
        };

    private static Parsed<KeyCondition> Comparison(ReadOnlySpan<byte> json, StoreEngine engine, Caller caller)
    {
        const string Shape =
            "A comparison is an object with \"key\", and \"ifMatch\" or \"ifNoneMatch\", such as "
            + "{\"key\": \"a\", \"ifMatch\": 7}, {\"key\": \"a\", \"ifMatch\": \"atLeast:30\"}, or "
            + "{\"key\": \"a\", \"ifNoneMatch\": \"*\"} for an absent key.";
        if (Members.Parse(json).Value is not { } members || members.Unknown(OfComparison) is not null
            || members.Raw("key") is null)
            return Problems.BadRequest(Shape);
        var (key, condition) = (BatchItem.KeyOf(members, engine, caller, true), BatchMembers.ConditionOf(members));
        if ((key.Problem ?? condition.Problem) is { } problem) return problem;
        return condition.Value is { Kind: ConditionKind.Always } or { Kind: ConditionKind.Revision, Revision: 0 }
            ? Problems.BadRequest(Shape)
            : new KeyCondition(key.Value, condition.Value);
    }
}
