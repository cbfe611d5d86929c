namespace OrleansKv.Engine;

/// <summary>The result of an engine call: either its value, or the reason why the call was refused.</summary>
internal readonly struct Result<T>
{
    private Result(T? value, Refusal? refusal) => (Value, Refusal) = (value!, refusal);

    /// <summary>The result of the call. Valid only if there is no refusal.</summary>
    public T Value { get; }

    public Refusal? Refusal { get; }

    public static implicit operator Result<T>(T value) => new(value, null);

    public static implicit operator Result<T>(Refusal refusal) => new(default, refusal);

    /// <summary>
    /// Returns the value, or throws if the call was refused. For the .NET interfaces, where a refusal means a
    /// programming error.
    /// </summary>
    /// <exception cref="ArgumentException">The call was refused.</exception>
    public T OrThrow(string? paramName = null) =>
        Refusal is null ? Value : throw new ArgumentException(Refusal.Message, paramName);
}
