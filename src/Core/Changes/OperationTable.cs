namespace OrleansKv;

/// <summary>What a change does to the current value. The numbers are part of the wire format.</summary>
public enum ChangeKind : byte
{
    /// <summary>Replaces or deletes the value.</summary>
    Write = 0,

    /// <summary>Adds a number to the value; a key without a value counts from 0.</summary>
    Increment = 1,

    /// <summary>Keeps the value and replaces its expiry.</summary>
    Touch = 2,

    /// <summary>Deletes the key and returns the value that it had.</summary>
    GetAndDelete = 3,

    /// <summary>Appends bytes to the value; a key without a value gets them as its value.</summary>
    Append = 4,
}

/// <summary>
/// The table of single-key operations. HTTP, the clients, the command line, grains and peers look up an operation's
/// name, arguments and result here. Its effect on an entry is defined in <c>ChangeRules</c>.
/// </summary>
internal static class OperationTable
{
    public static readonly OperationInfo Put =
        new("put", ChangeKind.Write, Takes.Value | Takes.Ttl | Takes.ExpiresAt, Returns.Revision)
        {
            Method = "PUT",
            CallName = "set",
        };

    public static readonly OperationInfo Delete = new("delete", ChangeKind.Write, Takes.Nothing, Returns.Nothing)
    {
        Method = "DELETE",
        NeedsKey = true,
        Deletes = true,
    };

    public static readonly OperationInfo Increment =
        new("increment", ChangeKind.Increment, Takes.By | Takes.Ttl, Returns.Number);

    public static readonly OperationInfo Touch =
        new("touch", ChangeKind.Touch, Takes.Ttl, Returns.Expiry) { NeedsKey = true };

    public static readonly OperationInfo GetAndDelete =
        new("getdel", ChangeKind.GetAndDelete, Takes.Nothing, Returns.Value)
        {
            Help = "delete a key and show the value that it had",
            NeedsKey = true,
            Deletes = true,
        };

    public static readonly OperationInfo Append =
        new("append", ChangeKind.Append, Takes.Value | Takes.Ttl, Returns.Number)
        {
            Help = "add to the end of a value and show its new length",
            NumberName = "length",
            Grows = true,
        };

    /// <summary>All operations, ordered by kind. The first kind, Write, has two rows: put and delete.</summary>
    private static readonly OperationInfo[] Rows = [Put, Delete, Increment, Touch, GetAndDelete, Append];

    public static IReadOnlyList<OperationInfo> All => Rows;

    /// <returns>Null if this program does not know the kind.</returns>
    public static OperationInfo? Find(ChangeKind kind, bool hasValue) => kind == ChangeKind.Write && hasValue
        ? Put
        : (int)kind + 1 < Rows.Length ? Rows[(int)kind + 1] : null;

    /// <returns>Null if no operation has this name.</returns>
    public static OperationInfo? Find(string? name)
    {
        foreach (var row in Rows)
            if (row.Name == name)
                return row;
        return null;
    }
}

/// <summary>
/// The description of one single-key operation in the <see cref="OperationTable"/>: its name, arguments and result.
/// </summary>
/// <param name="Name">The operation's name in the HTTP parameter "op" and in the metrics of a node.</param>
internal sealed record OperationInfo(string Name, ChangeKind Kind, Takes Takes, Returns Returns)
{
    /// <summary>The operation's HTTP method. A POST names the operation in its query.</summary>
    public string Method { get; init; } = "POST";

    /// <summary>The operation's name in the logs and metrics of a client.</summary>
    public string CallName { get; init; } = Name;

    /// <summary>The help text of the kv command, if that command is generated from this row.</summary>
    public string? Help { get; init; }

    /// <summary>The name of the JSON member that holds the operation's numeric result.</summary>
    public string NumberName { get; init; } = "value";

    /// <summary>Whether the key must exist. If so, an absent key is "no such key" even without a condition.</summary>
    public bool NeedsKey { get; init; }

    /// <summary>
    /// Whether the operation deletes the key. That is allowed even on a full disk, and for keys that the first release
    /// let clients write under "_/".
    /// </summary>
    public bool Deletes { get; init; }

    /// <summary>Whether the operation makes the value longer, up to <see cref="ChangeOptions.MaxLength"/>.</summary>
    public bool Grows { get; init; }

    /// <summary>
    /// Whether the operation only sets the expiry, and so needs a time to live, even if that is "never".
    /// </summary>
    public bool NeedsTtl => Returns == Returns.Expiry;

    public bool Has(Takes argument) => (Takes & argument) != 0;

    /// <summary>
    /// Whether the condition fits this operation: one that needs an existing key cannot require an absent one.
    /// </summary>
    public bool Allows(Condition condition) => !NeedsKey || condition.Kind != ConditionKind.Absent;

    /// <summary>
    /// Creates a change for this operation, without an id yet. Arguments that the operation does not take are ignored.
    /// </summary>
    /// <param name="ttl">Milliseconds; 0 never expires.</param>
    /// <param name="expiresAt">Unix milliseconds, instead of a time to live.</param>
    public Change NewChange(
        Condition condition = default, Value? value = null, long by = 0, long ttl = 0, long expiresAt = 0) => new(
        default,
        Has(Takes.Value) ? value ?? throw new ArgumentNullException(nameof(value)) : null,
        NeedsKey && condition.Kind == ConditionKind.Always ? Condition.Exists : condition)
        {
            Kind = Kind,
            By = Has(Takes.By) ? by : 0,
            Expiry = new(Has(Takes.ExpiresAt) ? expiresAt : 0),
            TimeToLive = Durations.FromMilliseconds(Has(Takes.Ttl) ? ttl : 0),
        };
}

/// <summary>Flags for the arguments that an operation accepts, besides its key and condition.</summary>
[Flags]
internal enum Takes
{
    Nothing = 0,
    Value = 1,
    By = 2,
    Ttl = 4,
    ExpiresAt = 8,
}

/// <summary>The kind of result that an operation returns when it commits.</summary>
internal enum Returns
{
    /// <summary>No result. The HTTP response has no body.</summary>
    Nothing,
    Revision,

    /// <summary>The revision and <see cref="WriteResult.Committed.Number"/>.</summary>
    Number,

    /// <summary>The revision and <see cref="WriteResult.Committed.Number"/>, which is a time of expiry.</summary>
    Expiry,

    /// <summary>The revision and <see cref="WriteResult.Committed.Value"/>.</summary>
    Value,
}
