namespace OrleansKv.Api.Batches;

/// <summary>One operation of a batch.</summary>
/// <param name="Given">The condition as the client sent it, without any that the operation implies.</param>
internal sealed record BatchItem(KeyOperation Operation, Condition Given = default)
{
    private const string Get = "get";

    private static readonly string Known = Problems.Either(OperationTable.All.Select(row => row.Name).Prepend(Get));

    /// <summary>The JSON members that each operation may have.</summary>
    private static readonly Dictionary<string, string[]> Allowed =
        new(OperationTable.All.ToDictionary(row => row.Name, MembersOf)) { [Get] = ["op", "key"] };

    /// <summary>Parses and validates one operation.</summary>
    /// <param name="retries">What the batch's headers say about the retries of this operation.</param>
    public static Parsed<BatchItem> Parse(
        ReadOnlySpan<byte> json, StoreEngine engine, Caller caller, ItemRetries retries = default,
        bool isInTransaction = false)
    {
        var parsed = Members.Parse(json);
        if (parsed.Problem is { } noObject) return noObject;
        var members = parsed.Value!;
        var op = members.Text("op");
        if (op.Problem is { } noOp) return noOp;
        if (op.Value is null) return Problems.BadRequest($"The operation has no \"op\": use {Known}.");
        if (op.Value is QueueItems.Push or QueueItems.Ack)
            return isInTransaction
                ? QueueItems.Parse(op.Value, members, engine, caller)
                : Problems.BadRequest($"A batch has no '{op.Value}': use POST /_/{op.Value}, or a transaction.");
        if (!Allowed.TryGetValue(op.Value, out var known))
            return Problems.BadRequest($"The operation '{Quoted.Short(op.Value)}' is unknown: use {Known}.");
        if (UnknownMember(op.Value, members, known) is { } unknown) return unknown;
        var operation = OperationTable.Find(op.Value);
        var key = KeyOf(members, engine, caller, mustExist: operation is null or { Deletes: true });
        if (key.Problem is { } noKey) return noKey;
        if (operation is null) return new BatchItem(new KeyOperation(key.Value, null));
        var given = BatchMembers.ConditionOf(members);
        if (given.Problem is { } noCondition) return noCondition;
        var change = ChangeOf(operation, members, given.Value, engine.MaxValueBytes(caller));
        if (change.Problem is { } noChange) return noChange;
        var retry = members.Text("idempotencyKey");
        if (retry.Problem is { } noText) return noText;
        var id = IdempotencyHeaders.Of(retry.Value ?? retries.DefaultKey, retries.KeepsReceipt, retries.Age);
        if (id.Problem is { } noId) return noId;
        return new BatchItem(new(key.Value, id.Value?.Identify(key.Value, change.Value!) ?? change.Value), given.Value);
    }

    /// <returns>The error for a member that the operation does not allow; null if there is none.</returns>
    public static Problem? UnknownMember(string op, Members members, string[] known) =>
        members.Unknown(known) is { } unknown
            ? Problems.BadRequest(
                $"\"{Quoted.Short(unknown)}\" is not allowed in a '{op}' operation: use {string.Join(", ", known)}.")
            : null;

    private static string[] MembersOf(OperationInfo operation)
    {
        string[] value = operation.Has(Takes.Value) ? ["value", "contentType", "encoding"] : [];
        string[] by = operation.Has(Takes.By) ? ["by"] : [];
        string[] ttl = operation.Has(Takes.Ttl) ? ["ttl"] : [];
        string[] expiry = operation.Has(Takes.ExpiresAt) ? ["expiresAt"] : [];
        string[] absent = operation.NeedsKey ? [] : ["ifNoneMatch"];
        return ["op", "key", .. value, .. by, .. ttl, .. expiry, "ifMatch", .. absent, "idempotencyKey"];
    }

    public static Parsed<Key> KeyOf(Members members, StoreEngine engine, Caller caller, bool mustExist)
    {
        var name = members.Text("key");
        if (name.Problem is { } problem) return problem;
        if (name.Value is null) return Problems.BadRequest("The operation has no \"key\".");
        var key = engine.KeyOf(caller, name.Value, mustExist);
        return key.Refusal is { } refusal ? Problems.Of(refusal) : key.Value;
    }

    /// <param name="members">The operation's JSON members, already checked for names that it does not allow.</param>
    public static Parsed<Change> ChangeOf(OperationInfo operation, Members members, Condition given, int maxValueBytes)
    {
        var ttl = BatchMembers.TtlOf(members);
        if (ttl.Problem is { } noTtl) return noTtl;
        if (operation.NeedsTtl && ttl.Value is null)
            return Problems.BadRequest($"{Named()} needs a \"ttl\": a number of seconds, or null for never.");
        if (operation.Has(Takes.Value) && members.Raw("value") is null)
            return Problems.BadRequest($"{Named()} needs a \"value\".");
        var value = BatchMembers.ValueOf(members, maxValueBytes);
        var (expiry, by) = (Ttl.ExpiryOf(members.Text("expiresAt"), ttl.Value), members.Integer("by"));
        if ((value.Problem ?? expiry.Problem ?? by.Problem) is { } problem) return problem;
        return operation.NewChange(given, value.Value, by.Value ?? 1, ttl.Value ?? 0, expiry.Value);

        string Named() => ("aeiou".Contains(operation.Name[0]) ? "An " : "A ") + operation.Name;
    }
}

/// <summary>What the headers of a batch say about the retries of one of its changes.</summary>
/// <param name="DefaultKey">The idempotency key of a change that names none; null if the batch has none either.</param>
/// <param name="Age">The time since the batch was first sent.</param>
internal readonly record struct ItemRetries(string? DefaultKey, bool KeepsReceipt, TimeSpan Age);
