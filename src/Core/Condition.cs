namespace OrleansKv;

/// <summary>What must be true of the current entry for a change to apply.</summary>
public readonly record struct Condition(ConditionKind Kind, long Revision = 0)
{
    /// <summary>Ends the message about a malformed condition.</summary>
    internal const string TagForms = ".";

    /// <summary>Always holds; the default.</summary>
    public static readonly Condition Always;

    /// <summary>Holds when the key exists.</summary>
    public static readonly Condition Exists = new(ConditionKind.Exists);

    /// <summary>Holds when the key does not exist.</summary>
    public static readonly Condition Absent = new(ConditionKind.Absent);

    /// <summary>Holds when the key exists at this revision: compare and set.</summary>
    public static Condition At(long revision) => new(ConditionKind.Revision, revision);

    /// <summary>
    /// A condition beyond the four above, as it travels: between peers, to grains, and in If-Match, where a node that
    /// does not know it refuses it. Null for those four.
    /// </summary>
    internal string? Tag { get; private init; }

    /// <summary>The condition that a message describes.</summary>
    /// <returns>Null if this program does not know it.</returns>
    internal static Condition? From(ConditionKind kind, long revision, string? tag) =>
        kind <= ConditionKind.Revision && tag is null ? new(kind, revision)
        : tag is not null && FromTag(tag) is { } tagged && tagged.Kind == kind ? tagged
        : null;

    /// <returns>Null if it is not the tag of a condition.</returns>
    internal static Condition? FromTag(string tag) => null;

    /// <param name="value">That of the key; null if it has none.</param>
    internal bool HoldsFor(Value? value, long revision) => Kind switch
    {
        ConditionKind.Always => true,
        ConditionKind.Exists => value is not null,
        ConditionKind.Absent => value is null,
        ConditionKind.Revision => value is not null && revision == Revision,
        _ => throw new InvalidOperationException($"Condition {Kind} is unknown."),
    };
}

/// <summary>What a condition requires. The numbers are part of the wire format.</summary>
public enum ConditionKind : byte
{
    /// <summary>Nothing.</summary>
    Always = 0,

    /// <summary>If-Match: *</summary>
    Exists = 1,

    /// <summary>If-None-Match: *</summary>
    Absent = 2,

    /// <summary>If-Match: "revision"</summary>
    Revision = 3,
}
