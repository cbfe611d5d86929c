using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Storage;

/// <summary>
/// The file that carries <see cref="LiveKeys"/> from a stop or a load to the next start, which would otherwise read
/// every record to find out the same. It is only a cache: one that is missing, damaged or of another commit is ignored.
/// </summary>
internal static class KeySummary
{
    public const string FileName = "store.keys";

    /// <summary>Fewer rows are read within a second of the start.</summary>
    internal const int MinRows = 10_000;

    /// <param name="state">Read before <paramref name="keys"/> is: a commit in between makes the file outdated.</param>
    public static void Save(string folder, Guid disk, CommittedState state, LiveKeys keys)
    {
        if (state.Count < MinRows || state.Level < FeatureLevel.LoadedStores) return;
        var to = new ByteWriter();
        RecordEnvelope.Begin(to);
        to.Guid(disk);
        to.Number(state.Commits);
        to.Number(state.LastChange);
        if (!keys.TryWrite(to)) return;
        try
        {
            File.WriteAllBytes(Path.Combine(folder, FileName), RecordEnvelope.End(to));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The next start reads the records.
        }
    }

    /// <summary>Reads the file and deletes it.</summary>
    /// <param name="started">With the commit of this start.</param>
    /// <returns>Null if it says nothing about this state.</returns>
    public static LiveKeys? Take(string folder, Guid disk, CommittedState started)
    {
        var path = Path.Combine(folder, FileName);
        if (!File.Exists(path)) return null;
        try
        {
            var bytes = File.ReadAllBytes(path);
            File.Delete(path);
            var from = RecordEnvelope.Open(bytes);
            var saved = (from.Guid(), from.Number(), from.Number());
            return saved == (disk, started.Commits - 1, started.LastChange) ? LiveKeys.Read(ref from) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CodecException)
        {
            return null;
        }
    }
}
