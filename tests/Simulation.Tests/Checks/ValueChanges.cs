using System.Text;

namespace OrleansKv.Simulation;

/// <summary>
/// What clients ask for in the theme "values": any operation of the table on text, under any condition on it.
/// </summary>
internal sealed class ValueChanges(SimulatedWorld world)
{
    public const string Theme = "values";

    private static readonly OperationInfo[] Operations = [.. OperationTable.All.Where(row => !row.Has(Takes.By))];

    private readonly Dictionary<Key, Value> _seen = [];
    private readonly Dictionary<Condition, int> _expected = [];

    /// <summary>A client has read it, or is about to write it.</summary>
    public void Saw(Key key, Value value) => _seen[key] = value;

    /// <returns>The number of the value that the condition is about; 0 if it is about none.</returns>
    public int ExpectedBy(Condition condition) => _expected.GetValueOrDefault(condition);

    /// <param name="number">Of no other value.</param>
    /// <param name="condition">Unless one on the value is drawn.</param>
    public Change Next(Key key, OperationId id, int number, Condition condition)
    {
        var operation = world.Dice.Pick(Operations);
        var value = new Value(Encoding.ASCII.GetBytes($"{(operation.Grows ? "+" : "")}{number}"), "text/plain");
        if (!operation.Allows(condition)) condition = Condition.Always;
        if (_seen.TryGetValue(key, out var seen) && world.Dice.Chance(0.4))
        {
            condition = Condition.ValueEquals(seen.Bytes.Span);
            _expected[condition] = Attempt.ValueNumber(seen);
        }
        if (operation == OperationTable.Put) Saw(key, value);
        return operation.NewChange(condition, value) with { Id = id, Fingerprint = 7 };
    }
}
