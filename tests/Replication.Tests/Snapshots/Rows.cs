using OrleansKv.Consensus;
using OrleansKv.Consensus.Codec;
using OrleansKv.Replication.Support;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Snapshots;

/// <summary>Rows as the scenarios of backups and pages name them.</summary>
internal static class Rows
{
    public static Key Named(string name) =>
        Key.TryCreateAny(name, out var key, out _) ? key : throw new ArgumentException(name);

    /// <param name="text">Null: a tombstone.</param>
    public static void Accept(
        this IAcceptorStore store, string name, long ballot, string? text, long revision = 1, long expiresAt = 0)
    {
        var (key, accepted) = (Named(name), new Ballot(ballot, Bench.A, 1, 1));
        var value = text is null ? null : Bench.Text(text);
        store.Put(key, new(
            accepted, accepted, new(ClearEpochs.Of(key, store.State.Epoch), revision, value, expiresAt, 0, [])));
    }

    public static void Lock(this IAcceptorStore store, string name, SlotExecution attempt)
    {
        var row = store.Read(Named(name))!;
        store.Put(Named(name), row with { Entry = row.Entry! with { Lock = new(attempt, 0) } });
    }

    /// <summary>The slot holds a record, at the base revision 7: "deleted" is deleted, other keys get "new".</summary>
    public static void Record(this IAcceptorStore store, SlotExecution attempt, long revision, params string[] names)
    {
        var record = LockCodec.WriteRecord(names.ToDictionary(
            Named,
            name => new LockedWrite(name == "deleted" ? null : Bench.Text("new"), 0, new(new(1, 1), 8, false, 0))));
        var ballot = new Ballot(revision, Bench.A, 1, 1);
        store.Put(attempt.SlotKey, new(ballot, ballot, new(ClearEpochs.OfSystemKeys, revision, record, 0, 0, [])));
    }

    public static void Clear(this IAcceptorStore store) =>
        store.Commit(new() { State = store.State with { Epoch = store.State.Epoch + 1 } });

    public static string Shown(Key key, Value value) =>
        $"{key}={System.Text.Encoding.UTF8.GetString(value.Bytes.Span)}";
}
