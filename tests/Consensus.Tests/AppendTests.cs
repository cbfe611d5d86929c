namespace OrleansKv.Consensus.Tests;

/// <summary>Values that were appended to share a buffer.</summary>
public sealed class AppendTests
{
    [Fact]
    public void Many_appends_do_not_each_copy_the_value()
    {
        var start = new string('x', 1_000_000);
        var entry = Holding(start);
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < 1000; i++) entry = Append(entry, "y");
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 10_000_000);
        Assert.Equal(Value.FromText(start + new string('y', 1000)), entry.Value);
    }

    /// <remarks>A proposer that has lost a round applies other changes to the same entry.</remarks>
    [Fact]
    public void Two_appends_to_the_same_value_do_not_affect_each_other()
    {
        var start = new string('x', 1000);
        var common = Append(Holding(start), "a");
        Entry[] entries = [common, Append(common, "b"), Append(common, "c")];
        Assert.Equal(
            ((string[])["a", "ab", "ac"]).Select(end => Value.FromText(start + end)),
            entries.Select(entry => entry.Value));
    }

    private static Entry Holding(string text) => Entry.Unwritten(1, 7) with { Value = Value.FromText(text) };

    private static Entry Append(Entry entry, string end) => entry with
    {
        Value = ChangeRules.Apply(OperationTable.Append.NewChange(value: Value.FromText(end)), entry).Value,
    };
}
