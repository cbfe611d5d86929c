namespace OrleansKv.Storage;

/// <summary>Reads the commits that a database has not flushed from its write-ahead log. Writes nothing.</summary>
internal static class LogReplay
{
    /// <summary>
    /// Applies every readable commit after the flushed one, in order. Commits behind a gap are applied too, because a
    /// recovery needs them; such a store must not vote again.
    /// </summary>
    /// <param name="disk">The disk that the log must belong to; null if that is unknown.</param>
    /// <returns>
    /// The first sign of lost commits; null if there is none. A torn last record is no such sign, because it was never
    /// acknowledged. Only the sync mark can tell it from a damaged one.
    /// </returns>
    public static LogFault? Run(ILogFolder folder, Guid? disk, long flushed, Action<ReadOnlySpan<byte>> apply)
    {
        using var first = folder.OpenToRead(SegmentFormat.Names[0]);
        using var second = folder.OpenToRead(SegmentFormat.Names[1]);
        LogFault? fault = null;
        var segments = new List<(string Name, SegmentReader Reader)>();
        foreach (var (name, file) in SegmentFormat.Names.Zip([first, second]))
        {
            if (file is null)
            {
                fault = new($"store/{name} of its write-ahead log is missing", IsFileMissing: true);
            }
            else if (SegmentReader.Open(file) is not { } reader)
            {
                fault ??= new($"store/{name} of its write-ahead log has no valid header");
                if (SegmentReader.OpenByFirstRecord(file) is { } remains) segments.Add((name, remains));
            }
            else if (disk is not null && reader.Lap.Disk != disk)
            {
                fault ??= new($"store/{name} of its write-ahead log belongs to another disk");
            }
            else
            {
                segments.Add((name, reader));
            }
        }

        var last = flushed;
        foreach (var (name, reader) in segments.OrderBy(segment => segment.Reader.Lap.After))
        {
            if (reader.Lap.After > last) fault ??= Gap(reader.Lap.After);
            foreach (var (commit, batch) in reader.Records())
            {
                if (commit <= last) continue;
                if (commit > last + 1) fault ??= Gap(commit - 1);
                apply(batch.Span);
                last = commit;
            }
            if (reader.IsTruncated) fault ??= new($"store/{name} of its write-ahead log was truncated");
        }
        return fault;

        LogFault Gap(long upTo) =>
            new($"commits {last + 1} to {upTo} are missing: one of its files is damaged or outdated");
    }
}

/// <summary>A sign that a write-ahead log has lost commits.</summary>
/// <param name="Description">What is wrong with the store, for the operator.</param>
/// <param name="IsFileMissing">Whether a segment is gone, which the operator may be able to put back.</param>
internal sealed record LogFault(string Description, bool IsFileMissing = false);
