using System.Buffers.Text;

namespace OrleansKv.Simulation;

/// <summary>One request of a client, until it is answered or for ever.</summary>
internal sealed class Attempt(long invoked, OperationKind kind, Key? key, Change? change)
{
    private int _value = change?.Value is { } value ? ValueNumber(value) : 0;
    private bool _isCreated;
    private long _returned = long.MaxValue;

    public OperationKind Kind { get; } = kind;

    /// <summary>Null: a clear, which is about all keys.</summary>
    public Key? Key { get; } = key;

    public Change? Change { get; } = change;
    public long Invoked { get; } = invoked;
    public Ending Ending { get; private set; }
    public long Revision { get; private set; }
    public long Returned => Ending == Ending.Unknown ? long.MaxValue : _returned;

    /// <summary>The number that it returned, or that of the value that it returned.</summary>
    public long? Answer { get; private set; }

    /// <inheritdoc cref="Operation.Expected"/>
    public int Expected { get; init; }

    /// <inheritdoc cref="Operation.TimeToLive"/>
    public TimeToLive? TimeToLive { get; init; }

    /// <inheritdoc cref="Operation.ExpiresAt"/>
    public long ExpiresAt { get; set; } = Expiry.Never;

    /// <summary>It surely changed nothing and showed nothing.</summary>
    public bool IsVoid { get; private set; }

    public bool IsEnded => _returned != long.MaxValue;

    /// <summary>Values are numbers, so that a reader tells whose it found.</summary>
    public static Value ValueOf(int number) =>
        new(System.Text.Encoding.ASCII.GetBytes($"{number}"), OrleansKv.Value.Json);

    public void End(long now, Outcome result)
    {
        _returned = now;
        switch (result)
        {
            case Outcome.Committed committed:
                (Ending, Revision, _isCreated) = (Ending.Committed, committed.Revision, committed.Created);
                Answer = committed.Value is { } returned ? ValueNumber(returned) : committed.Number;
                if (Kind == OperationKind.Increment || committed.Value is not null) _value = (int)Answer!.Value;
                break;
            case Outcome.ConditionFailed failed:
                (Ending, Revision) = (Ending.ConditionFailed, failed.Revision ?? 0);
                break;
            case Outcome.NotApplied or Outcome.InsufficientStorage:
            case Outcome.WrongType: // a late one may meet the JSON that is put when the cluster has healed
                IsVoid = true;
                break;
            case Outcome.Unknown:
                break;
            default:
                throw new Violation(Key, $"{result} cannot be: every change has its own id");
        }
    }

    public void End(long now, ReadResult result)
    {
        _returned = now;
        if (result is ReadResult.Found found)
            (Ending, Revision, _value) = (Ending.Found, found.Revision, ValueNumber(found.Value));
        else if (result is ReadResult.Absent) Ending = Ending.Absent;
        else IsVoid = true;
    }

    /// <summary>Records that a clear with an unknown outcome has taken effect by now, or never will.</summary>
    public void Settle(long now)
    {
        _returned = now;
        Ending = Ending.Settled;
    }

    public Operation ToOperation() =>
        new(Kind, Invoked, Returned, Ending, Change?.Condition ?? default, _value, Revision, _isCreated,
            (int)(Change?.By ?? 0))
        {
            Expected = Expected,
            TimeToLive = TimeToLive,
            ExpiresAt = ExpiresAt,
        };

    /// <summary>Parts after the first begin with a plus sign.</summary>
    public static int ValueNumber(Value value)
    {
        var number = 0;
        for (var rest = value.Bytes.Span; !rest.IsEmpty;)
        {
            if (!Utf8Parser.TryParse(rest, out int part, out var length)) throw new FormatException();
            number = RegisterState.Joined(number, part);
            rest = rest[length..];
        }
        return number;
    }
}
