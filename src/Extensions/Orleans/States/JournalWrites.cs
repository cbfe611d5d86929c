using System.Reflection;

namespace OrleansKv.Providers.States;

/// <summary>Lets one activation of a grain recognize its own last write of a journal.</summary>
/// <remarks>
/// Orleans flips a bit with each write. After a failure it loads the journal, and confirms the events if the bit has
/// flipped. But all activations in a cluster share that bit, and an abandoned one keeps retrying its own write. So each
/// write also gets a unique mark, and a load sets the bit by that mark. The marks are kept in Orleans' write vector, a
/// list such as ",blue,green" of the clusters whose bit is set, in which Orleans preserves unknown names.
/// </remarks>
internal sealed class JournalWrites(string clusterId)
{
    private const string MarkPrefix = "~write:";

    /// <summary>
    /// How many activations have a mark in a journal, which must not grow with each one. If that many others write
    /// between a write whose answer was lost and the next load, Orleans repeats the write.
    /// </summary>
    private const int MaxMarks = 5;

    private readonly string _ownPrefix = $"{MarkPrefix}{ProviderStore.NewId()}:";
    private long _writes;

    /// <summary>The bit of the last write; null if there was none since the activation or a clear.</summary>
    private bool? _writtenBit;

    private string LastMark => $"{_ownPrefix}{_writes}";

    /// <summary>
    /// Tries out whether a journal type has the members that this class uses, and keeps marks when its bit is flipped.
    /// </summary>
    /// <param name="journal">The generic type definition.</param>
    public static bool CanMark(Type journal)
    {
        try
        {
            var sample = Activator.CreateInstance(journal.MakeGenericType(typeof(object)))!;
            var writes = new JournalWrites("sample");
            writes.Call(sample, "FlipBit");
            writes.Mark(sample);
            var wasSet = writes._writtenBit == true;
            writes.Call(sample, "FlipBit");
            return wasSet && !writes.Call(sample, "GetBit") && ReadVector(sample).SequenceEqual([writes.LastMark]);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return false; // reflection has a different exception for each kind of change
        }
    }

    /// <summary>Marks a journal that is about to be written, replacing this activation's earlier mark.</summary>
    public void Mark(object journal)
    {
        var names = ReadVector(journal);
        _writes++;
        _writtenBit = Call(journal, "GetBit");
        var others = names.Where(name => IsMark(name) && !name.StartsWith(_ownPrefix, StringComparison.Ordinal));
        WriteVector(journal, [.. names.Where(name => !IsMark(name)), .. others.TakeLast(MaxMarks - 1), LastMark]);
    }

    /// <summary>Gives a loaded journal the bit of the last write if it includes that write, else the other.</summary>
    public void CorrectBit(object journal)
    {
        if (_writtenBit is not { } written) return;
        var bit = ReadVector(journal).Contains(LastMark) ? written : !written;
        if (Call(journal, "GetBit") != bit) Call(journal, "FlipBit");
    }

    /// <summary>Forgets the last write, because a clear has removed its mark and reset the bit.</summary>
    public void Forget() => _writtenBit = null;

    private static bool IsMark(string name) => name.StartsWith(MarkPrefix, StringComparison.Ordinal);

    private static PropertyInfo VectorOf(object journal) => journal.GetType().GetProperty("WriteVector")!;

    private static string[] ReadVector(object journal) =>
        ((string)VectorOf(journal).GetValue(journal)!).Split(',', StringSplitOptions.RemoveEmptyEntries);

    private static void WriteVector(object journal, IEnumerable<string> names) =>
        VectorOf(journal).SetValue(journal, string.Concat(names.Select(name => $",{name}")));

    private bool Call(object journal, string method) =>
        (bool)journal.GetType().GetMethod(method)!.Invoke(journal, [clusterId])!;
}
