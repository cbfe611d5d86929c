namespace OrleansKv.TestKit.Histories;

/// <summary>A kind of change other than a write has the name that it has in <see cref="ChangeKind"/>.</summary>
public enum OperationKind
{
    Put,
    Delete,
    Get,
    Clear,
    Increment,
    Touch,
    GetAndDelete,
    Append,
}

/// <summary>
/// The model of the store: one key, as the manual describes it to a client. It must call no logic of the product, or it
/// would share the product's mistakes.
/// </summary>
/// <param name="Value">0: the key has none.</param>
/// <param name="Revision">The key's; when not exact, only known to be at least this.</param>
/// <param name="IsExact">
/// False after a change whose revision no client received, and while there is no value.
/// </param>
/// <param name="Expiry">Null if there is no value, or it never expires.</param>
public readonly record struct RegisterState(int Value, long Revision, bool IsExact, Expiry? Expiry = null)
{
    public static readonly RegisterState Initial = new(0, 0, false);

    /// <summary>
    /// What the operation leaves behind if it happens now; null when it could not have ended as it did.
    /// </summary>
    /// <param name="latest">The latest time that "now" can be.</param>
    public RegisterState? After(Operation o, long latest) => (o.Kind, o.Outcome) switch
    {
        (OperationKind.Clear, _) => new(0, Revision, false),
        (OperationKind.Get, Ending.Absent) => Value == 0 ? this : null,
        (OperationKind.Get, Ending.Found) => Find(o),
        _ when MustMissOverdueValue(o) && Expiry?.HasPassed(o.Invoked) is true => null,
        (_, Ending.ConditionFailed) => Refuse(o),
        (_, Ending.Committed) => Change(o)?.With(ExpiryAfter(o, latest)),
        (_, Ending.Unknown or Ending.Settled) => ChangeUnseen(o)?.With(ExpiryAfter(o, latest)),
        _ => throw new InvalidOperationException($"{o} is no operation."),
    };

    /// <summary>The key after its value has expired; null if that cannot happen before the given time.</summary>
    public RegisterState? Expired(long latest) => Expiry?.DueAt < latest ? new(0, Revision, false) : null;

    /// <summary>Nothing changes: it may as well happen as soon as it can.</summary>
    public static bool IsQuery(Operation o) =>
        o.Kind == OperationKind.Get || o.Outcome == Ending.ConditionFailed;

    /// <summary>The number of a value that consists of two parts: another one for every order of parts.</summary>
    public static int Joined(int first, int second) => unchecked((first * 31) + second);

    private RegisterState? At(long revision)
    {
        if (IsExact ? revision != Revision : revision < Revision) return null;
        return new(Value, revision, true, Expiry);
    }

    /// <summary>
    /// No change finds an overdue value. Unanswered changes are exempt, because the search lets equal ones stand in for
    /// each other, whenever they were sent.
    /// </summary>
    private static bool MustMissOverdueValue(Operation change) =>
        change.Outcome is Ending.ConditionFailed or Ending.Committed;

    private RegisterState? Find(Operation read)
    {
        if (Value == 0 || Value != read.Value || !Expiry.AllowsRead(Expiry, read.Invoked, read.ExpiresAt)) return null;
        return At(read.Revision)?.With(Expiry?.Exactly(read.ExpiresAt));
    }

    /// <summary>An increment or an append keeps the expiry of an existing value. Other changes replace it.</summary>
    private Expiry? ExpiryAfter(Operation o, long latest) =>
        o.Kind is OperationKind.Increment or OperationKind.Append && Value != 0
            ? Expiry
            : o.TimeToLive?.Between(o.Invoked, latest);

    private RegisterState With(Expiry? expiry) => this with { Expiry = Value == 0 ? null : expiry };

    private RegisterState? Refuse(Operation o)
    {
        var now = o.Revision == 0 ? (Value == 0 ? this : null) : Value == 0 ? null : At(o.Revision);
        return now is not { } state || state.Meets(o) ? null : state;
    }

    private RegisterState? Change(Operation o)
    {
        if (!Meets(o) || o.Revision <= Revision) return null;
        var mayCreate = o.Kind is OperationKind.Put or OperationKind.Increment or OperationKind.Append;
        if (mayCreate && o.Created != (Value == 0)) return null;
        if (o.Kind == OperationKind.Increment && o.Value != Value + o.By) return null;
        if (o.Kind == OperationKind.GetAndDelete && o.Value != Value) return null;
        if (o.Revision <= o.Condition.Revision) return null;
        return Holding(Made(o), o.Revision);
    }

    private RegisterState? ChangeUnseen(Operation o)
    {
        if (!Meets(o)) return null;
        var least = Math.Max(Revision, o.Condition.Revision) + 1;
        if (o.Revision == 0) return new(Made(o), least, false);
        return o.Revision < least ? null : Holding(Made(o), o.Revision);
    }

    private static RegisterState Holding(int value, long revision) => new(value, revision, value != 0);

    private int Made(Operation o) => o.Kind switch
    {
        OperationKind.Increment => Value + o.By,
        OperationKind.Touch => Value,
        OperationKind.GetAndDelete => 0,
        OperationKind.Append => Joined(Value, o.Value),
        _ => o.Value,
    };

    private bool Meets(Operation o) => o.Condition.Kind switch
    {
        ConditionKind.Always => true,
        ConditionKind.Exists => Value != 0,
        ConditionKind.Absent => Value == 0,
        ConditionKind.Value => Value != 0 && Value == o.Expected,
        _ => Value != 0 && (IsExact ? o.Condition.Revision == Revision : o.Condition.Revision >= Revision),
    };
}
