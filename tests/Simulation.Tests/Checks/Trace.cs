using System.Text;
using OrleansKv.Consensus;

namespace OrleansKv.Simulation;

/// <summary>
/// What happened, line by line; kept only when a seed is run again to be explained or compared.
/// </summary>
internal sealed class Trace
{
    private readonly List<(long Stamp, Key? Key, string Line)> _lines = [];

    /// <summary>
    /// Whether a seed that fails is reported without a second, traced run. A negative control sets this in its own copy
    /// of this assembly, because its failure is expected.
    /// </summary>
    public static bool IsSkipped { get; set; }

    public int Count => _lines.Count;

    public void Add(long now, long stamp, Key? key, FormattableString what) =>
        _lines.Add((stamp, key, string.Create(TraceFormat.Instance, $"{now,7} {key?.Text ?? "*"} {what}")));

    /// <summary>
    /// The last lines about a key, and about the cluster as a whole, up to a stamp: 60, or as many as
    /// KV_TRACE says.
    /// </summary>
    public IEnumerable<string> Tail(Key? key, long stamp) => _lines
        .Where(l => l.Stamp <= stamp && (key is null || l.Key is null || l.Key == key))
        .Select(l => l.Line)
        .TakeLast(int.TryParse(Environment.GetEnvironmentVariable("KV_TRACE"), out var asked) ? asked : 60);

    public string All() => string.Join('\n', _lines.Select(l => l.Line));
}

/// <summary>Messages in a few words: ballots, revisions and ids, which is what a fault is about.</summary>
internal sealed class TraceFormat : IFormatProvider, ICustomFormatter
{
    public static readonly TraceFormat Instance = new();

    public object? GetFormat(Type? formatType) => formatType == typeof(ICustomFormatter) ? this : null;

    public string Format(string? format, object? arg, IFormatProvider? formatProvider) => arg switch
    {
        FormattableString text => text.ToString(this),
        Request.Prepare m => $"prepare {m.Ballot} e{m.Epoch}",
        Request.Accept m => $"accept {m.Ballot} {Text(m.Entry)}",
        Request.Confirm m => $"confirm {m.Term} e{m.Epoch}",
        Request.Read m => $"read e{m.Epoch}, knows {m.Known}",
        Reply.Promise m => $"promise {m.Accepted} {Text(m.Entry)} r{m.Revision}",
        Reply.Rejected m => $"REJECTED by {m.Promised}",
        Reply.ReadAnswer m => $"has {m.Accepted} {Text(m.Entry)}",
        Register row => $"{row.Promised} {row.Accepted} {Text(row.Entry)}",
        Change change => Text(change),
        ReadResult.Found m => $"found {Text(m.Value)} r{m.Revision}",
        OperationId id => $"#{id.Low}",
        _ => $"{arg}",
    };

    private static string Text(Change change)
    {
        var condition = change.Condition;
        var only = condition == default ? "" : $" if {condition.Kind} {condition.Revision}";
        var what = change.Kind == ChangeKind.Write ? Text(change.Value) : $"{change.Kind} {change.By}";
        return $"#{change.Id.Low} {what}{only}";
    }

    private static string Text(Entry? entry)
    {
        if (entry is null) return "-";
        var ids = string.Join(' ', entry.Applied.Select(a => $"#{a.Id.Low}@{a.Revision}"));
        var time = entry.SinceTime == 0 ? "" : $" {entry.SinceTime}";
        return $"(e{entry.Epoch} r{entry.Revision} {Text(entry.Value)} since {entry.Since}{time} [{ids}])";
    }

    private static string Text(Value? value) =>
        value is null ? "gone" : Encoding.ASCII.GetString(value.Bytes.Span);
}
