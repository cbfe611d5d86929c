namespace OrleansKv.Storage;

/// <summary>The errors for a store that cannot be opened, read or written, with advice for the operator.</summary>
internal static class StoreErrors
{
    /// <summary>How the advice in a message about damage begins. Disks store this text: do not change it.</summary>
    private const string AdviceMarker = " Treat this disk as lost";

    private const string Advice = AdviceMarker + ": move the folder away, start with an empty one and run 'kv node "
        + "replace' (in an embedded store, start once with ReplaceLostDisk).";

    /// <summary>
    /// Extracts the <see cref="StoreException.Finding"/> from a stored damage message, because disks record only the
    /// message's text.
    /// </summary>
    public static string? FindingOfStored(string? loss) => loss?.Split(AdviceMarker)[0];

    public static StoreException Locked(string folder) => new(
        $"{folder} is in use by a running node: stop that node, or name another data folder.");

    /// <summary>The error for a RocksDB library that cannot be loaded.</summary>
    /// <param name="failure">The runtime's message. On Unix it has a line for each path that was tried.</param>
    public static StoreException NoLibrary(string platform, string failure)
    {
        var lines = failure.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        var reason = lines.Skip(lines.Length > 1 ? 1 : 0).FirstOrDefault(line =>
            !(Has(line, "rocksdb") && line.Contains("no such file", StringComparison.OrdinalIgnoreCase)));
        return Lasting(
            $"RocksDB cannot be loaded on {platform} ({OneLine(reason ?? "its library was not found")}). It needs "
            + "Linux with glibc 2.34 or later or with musl, or macOS, on x64 or Arm64; or Windows on x64.");
    }

    public static StoreException NotWritable(string folder, Exception why) => new(
        $"{folder} cannot be written ({OneLine(why.Message)})"
        + (ForeignOwner(folder, why) is { } owner
            ? $". {owner} Otherwise give this user write access, or name another data folder."
            : ": give this user write access, or name another data folder."),
        why)
    {
        // Other errors, such as a full disk, may be temporary.
        IsLasting = why is not IOException || File.Exists(folder),
    };

    public static StoreException Damaged(string folder, string what, Exception? why = null, bool isFileMissing = false)
    {
        var finding = $"The store in {folder} is damaged ({OneLine(what)}).";
        return new(finding + Advice, why) { IsDamage = true, IsFileMissing = isFileMissing, Finding = finding };
    }

    /// <summary>
    /// The error for damage that could not be recorded on disk, and so may go unnoticed after a restart.
    /// </summary>
    public static StoreException NotRecorded(string folder, StoreException damage, Exception why) => new(
        $"{damage.Message} This could not be recorded in {folder} ({OneLine(why.Message)}): do not start a node on it "
        + "again.",
        damage)
    {
        IsDamage = true,
        IsLasting = true,
    };

    public static StoreException NoStore(string folder, bool hasOlderFormat) => new(
        hasOlderFormat
            ? $"The store in {folder} has an older format: start its node once, which converts it, and stop it again."
            : $"{folder} has no store: name the data folder of a node.");

    public static StoreException NotAStore(string folder) => Lasting(
        $"store.db in {folder} is not a store of this program: " +
        "name another data folder, or move the file away.");

    public static StoreException UnknownVersion(string what, long found, long known) => Lasting(
        $"{what} has format version {found}, but this program knows only {known}: " +
        "start the program version that wrote it.");

    public static StoreException OtherNode(string folder, NodeId owner) => Lasting(
        $"{folder} belongs to node {owner} and was left as it is: start node {owner} on it.");

    public static StoreException NotClosed(string folder, TimeSpan limit) => new(
        $"The store in {folder} could not be closed within {limit.TotalSeconds} s, because its disk is too slow or "
        + "hangs. Nothing is lost: the next start replays the write-ahead log.");

    public static StoreException Broken(string folder) => new(
        $"The store in {folder} failed before and accepts no more writes: start the node again.");

    /// <summary>The error for a folder that has both a current store and an unexpected old store.db.</summary>
    /// <param name="why">What is wrong with store.db.</param>
    public static StoreException TwoStores(string folder, string why, Exception? cause = null) => Lasting(
        $"{folder} has a store, and beside it store.db of an older format, which {why}. Nothing was changed: "
        + "move store.db and store.db-wal away, or name another data folder.",
        cause);

    public static StoreException NotConverted(string folder, string what) => Lasting(
        $"The store in {folder} could not be converted to the format of this program ({what}). It was left as it is: "
        + "start the program version that wrote it.");

    public static StoreException ScrubRemoved(string path, Exception why) => new(
        $"{path} was removed while the node was checking its disk: exclude the data folder from cleanups.", why);

    public static StoreException LogsNotCopied(string copies, Exception why) => new(
        $"The write-ahead logs are damaged, and could not be copied to {copies} to be read ({OneLine(why.Message)}): "
        + "name a folder with more room in TMPDIR.",
        why);

    public static StoreException Moved(string folder, Exception? why = null) => new(
        $"{folder} was moved away or deleted while the node ran. Put it back and start the node again.", why)
    {
        IsLasting = true, // a start would create an empty store in its place
    };

    public static StoreException FilesMissing(string folder, string what) => Lasting(
        $"{what} in {folder} was deleted or cut short while the node ran. Put it back and start the node again; "
        + "otherwise move the folder away, start with an empty one and run 'kv node replace' (in an embedded store, "
        + "start once with ReplaceLostDisk).");

    public static StoreException MarkRewritten(string folder, string file) => new(
        $"{file} in {folder} was deleted or replaced while the node ran. It was written again, and "
        + "nothing is lost: start the node again.");

    /// <summary>Translates an error of RocksDB into a message for the operator.</summary>
    /// <param name="isOpen">Whether the database was already open, so that its folder is known to have existed.</param>
    /// <remarks>
    /// Only data that is known to be altered or gone counts as damage. Other errors may be temporary, such as a failed
    /// read or a disconnected network disk; if they persist, the next start hits them again.
    /// </remarks>
    public static StoreException Rocks(string folder, Exception e, bool isOpen = false) => e.Message switch
    {
        // RocksDB passes on the C library's text. Where glibc and musl differ, musl's wording is listed last.
        _ when IsDiskFull(e) => new($"disk full: free space in {folder} and start the node again", e),
        var text when Has(text, "Too many open files") || Has(text, "No file descriptors available") => new(
            $"The node may not open more files in {folder}: raise its limit (ulimit -n, or LimitNOFILE of systemd) and"
            + " start it again.",
            e),
        var text when Has(text, "lock hold by current process") => new(
            $"This process still holds a store that was moved or replaced in {folder}: restart the process.", e),
        var text when Has(text, "No such file") => Missing(folder, text, e, isOpen),
        var text when text.StartsWith("Corruption", StringComparison.Ordinal) => Damaged(folder, text, e),
        _ when IsDenied(e) => NotWritable(folder, e),
        var text => new($"The disk under {folder} failed ({OneLine(text)}): check it and start the node again.", e)
        {
            IsUnsupported = text.Contains("Invalid argument", StringComparison.OrdinalIgnoreCase)
                || text.Contains("not supported", StringComparison.OrdinalIgnoreCase),
        },
    };

    /// <summary>
    /// Classifies a "no such file" error. It counts as damage only if the data folder itself was not moved.
    /// </summary>
    private static StoreException Missing(string folder, string text, Exception e, bool isOpen)
    {
        if (isOpen && !StoreFolder.IsInPlace(folder)) return Moved(folder, e);
        var parts = text.Split(": ");
        // No data is lost if the file exists now (the folder was put back), or if RocksDB was only about to write it.
        return parts.Any(File.Exists) || parts.Any(IsWriting)
            ? new($"{folder} was briefly missing ({OneLine(text)}): start the node again.", e)
            : Damaged(folder, text, e, isFileMissing: true);
    }

    /// <summary>
    /// Whether this part of an error message says that RocksDB was writing, as in "while reopen file for write".
    /// </summary>
    private static bool IsWriting(string part) =>
        part.StartsWith("while", StringComparison.OrdinalIgnoreCase)
        && (Has(part, "for appending") || Has(part, "for write") || Has(part, "renam"));

    /// <remarks>The codes are those of Windows, whose messages depend on the language.</remarks>
    private static bool IsDiskFull(Exception e) =>
        Has(e.Message, "No space left") || Has(e.Message, "quota exceeded") || Has(e.Message, "Quota exceeded")
        || (uint)e.HResult is 0x80070070 or 0x80070027;

    private static bool IsDenied(Exception e) =>
        e is UnauthorizedAccessException || Has(e.Message, "Permission denied");

    /// <summary>Names the owner of the file that this user was denied, if that is another user.</summary>
    private static string? ForeignOwner(string folder, Exception why)
    {
        if (!IsDenied(why)) return null;

        // .NET puts the path in quotes, and RocksDB between colons.
        var path = why.Message.Split(["'", ": "], StringSplitOptions.None)
            .FirstOrDefault(part => part.StartsWith(folder, StringComparison.Ordinal));
        return FileOwner.DescribeIfForeign(path ?? folder);
    }

    private static bool Has(string text, string part) => text.Contains(part, StringComparison.Ordinal);

    private static StoreException Lasting(string message, Exception? why = null) => new(message, why)
    {
        IsLasting = true,
    };

    private static string OneLine(string text) => text.ReplaceLineEndings(" ").TrimEnd('.', ' ');
}
