using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Aging;

/// <summary>
/// A bound, page size or pause of the product that a seed may replace by a tiny value. A cluster of thirty keys then
/// takes the branches that otherwise need millions of keys, or days.
/// </summary>
/// <param name="Name">A constant of the type, or the constructor parameter that carries one.</param>
/// <param name="Tiny">Draws the tiny value, for a time in milliseconds. Null: this plan needs the real one.</param>
internal sealed record Knob(Type Type, string Name, Func<ShellPlan, Dice, long?> Tiny)
{
    /// <summary>
    /// The condition that shows whether the knob's branch is taken: it must be seen both true and false.
    /// Null: any comparison with the knob shows that, or a second chunk of its size; without those, any use of it.
    /// </summary>
    public string? Gate { get; init; }

    /// <summary>Another knob that must be tiny whenever this one is, as the product relies on their ratio.</summary>
    public Knob? Requires { get; init; }

    public override string ToString() => $"{Type.Name}.{Name}";
}
