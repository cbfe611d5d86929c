namespace OrleansKv.Engine;

/// <summary>
/// Where doors differ because each behavior was released. Every member is the argument of one rule of the engine, and
/// a row in docs/changes.md. The default is that of the doors inside Orleans: the grains and the embedded client.
/// </summary>
public sealed record DoorRules
{
    public static readonly DoorRules Default = new();

    /// <summary>The node's limits on keys and values apply, and not only those of the format.</summary>
    public bool HasNodeLimits { get; init; }

    /// <summary>Each change and listing takes its own room in the budgets, and waits for it for a while.</summary>
    public bool WaitsForRoom { get; init; }

    /// <summary>
    /// A key that is overdue and has not been deleted yet is absent also to a delete, and to a write on the condition
    /// that the key exists. It costs them a read.
    /// </summary>
    public bool HidesOverdue { get; init; }

    /// <summary>Strings are only bytes: one can append to JSON, and the result gets the type of its content.</summary>
    public bool IgnoresMediaTypes { get; init; }
}
