using System.Buffers.Binary;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;

namespace OrleansKv;

/// <summary>
/// The key under which a delayed, claimed or dead job is stored: "jobs/~queue/claimed/TIME-ATTEMPTS-TAG-NAME". The key
/// holds the job's whole state, so its value stays as it was pushed, and the due jobs of a folder sort first. The
/// format is persistent (docs/internals/queues.md).
/// </summary>
/// <param name="Queue">The prefix of the queue.</param>
/// <param name="Time">When the job's delay or lease ends.</param>
/// <param name="Attempts">How many times the job has been claimed.</param>
/// <param name="Tag">A number that only this claim or delay has, so that a deleted key never returns.</param>
/// <param name="Name">The job's original key, without the queue's prefix.</param>
internal sealed partial record JobKey(
    string Queue, JobFolder Folder, UnixTime Time, int Attempts, ulong Tag, string Name)
{
    public const string BadReceipt = "The receipt is not valid: send the one from the claim, unchanged.";
    public const string BadId = "The id is not valid: send the one from the list of dead letters, unchanged.";

    private const string Marker = "~queue/";
    private const string Extended = "extended/";

    /// <summary>The most bytes that a key has besides the queue's prefix and the job's name.</summary>
    private const int StateBytes = 57;

    /// <summary>The longest prefix of a queue. It leaves room for the state and a position, in any key space.</summary>
    private const int QueueBytes = 800;

    /// <summary>The key under which the job is stored.</summary>
    public Key Key => Key.From(PrefixOf(Queue, Folder) + Id);

    /// <summary>The key without the prefix of its folder. It identifies a dead letter to clients.</summary>
    public string Id => string.Create(
        CultureInfo.InvariantCulture, $"{Time.Milliseconds:D13}-{Attempts}-{Tag:x16}-{Name}");

    /// <summary>
    /// The key that holds the present end of this claim's lease, once it has been extended. An extension moves the job,
    /// and this key lets the receipt find it.
    /// </summary>
    public Key ExtensionKey =>
        Key.From(string.Create(CultureInfo.InvariantCulture, $"{Queue}{Marker}{Extended}{Tag:x16}"));

    /// <summary>The key and its checksum, in a form that needs no escaping in a URL or a shell.</summary>
    public string Receipt
    {
        get
        {
            byte[] bytes = [0, 0, 0, 0, 0, .. Encoding.UTF8.GetBytes(Key.Text)];
            // The first byte stays 0, so that no receipt begins with a hyphen, like an option of a command.
            BinaryPrimitives.WriteUInt32BigEndian(bytes.AsSpan(1), Crc32C.Of(bytes.AsSpan(5)));
            return Base64Url.EncodeToString(bytes);
        }
    }

    [GeneratedRegex(@"\A(delayed|claimed|dead)/([0-9]{13})-(0|[1-9][0-9]{0,9})-([0-9a-f]{16})-")]
    private static partial Regex State { get; }

    /// <summary>Why a queue cannot have this prefix; null if it can.</summary>
    public static string? ProblemOfQueue(string queue) =>
        queue.Length == 0 ? "A queue needs a prefix, such as 'jobs/'."
        : SequenceKeys.ProblemOf(queue) is { } problem ? problem
        : queue.Contains(Marker, StringComparison.Ordinal)
            ? $"The keys below '{Marker}' hold the state of another queue: choose another prefix."
        : Encoding.UTF8.GetByteCount(queue) > QueueBytes
            ? $"The prefix of a queue may have at most {QueueBytes} bytes of UTF-8."
        : null;

    /// <summary>The folder that holds the state of a queue's jobs.</summary>
    public static string StateFolderOf(string queue) => queue + Marker;

    public static string PrefixOf(string queue, JobFolder folder) => queue + Marker + folder switch
    {
        JobFolder.Delayed => "delayed/",
        JobFolder.Claimed => "claimed/",
        _ => "dead/",
    };

    /// <summary>The bound between a folder's jobs whose time has come, which sort below it, and the others.</summary>
    public static string DueBound(string queue, JobFolder folder, UnixTime now) =>
        string.Create(CultureInfo.InvariantCulture, $"{PrefixOf(queue, folder)}{now.Milliseconds + 1:D13}");

    /// <summary>The queue whose state a key holds; null for any other key.</summary>
    public static string? QueueOf(string key) =>
        key.IndexOf(Marker, StringComparison.Ordinal) is > 0 and var at && key.AsSpan(at + Marker.Length) is var rest
        && (State.IsMatch(rest) || rest.StartsWith(Extended, StringComparison.Ordinal))
            ? key[..at]
            : null;

    /// <summary>
    /// The name of the job at a key of a queue. A key that a program has put itself may be too long to fit beside the
    /// state, and loses its end: otherwise it could never be claimed, and would block the queue.
    /// </summary>
    public static string NameOf(string queue, Key key)
    {
        var name = key.Text.AsSpan(queue.Length);
        Span<byte> room = stackalloc byte[Applications.KeyBytes - StateBytes - Encoding.UTF8.GetByteCount(queue)];
        Utf8.FromUtf16(name, room, out var fitting, out _);
        return name[..fitting].ToString();
    }

    /// <returns>Null if the text is not the key of a delayed, claimed or dead job.</returns>
    public static JobKey? Parse(string key)
    {
        if (QueueOf(key) is not { } queue || ProblemOfQueue(queue) is not null
            || !Key.TryCreate(key, out _, out _))
            return null;
        var state = State.Match(key[(queue.Length + Marker.Length)..]);
        if (!state.Success
            || !int.TryParse(state.Groups[3].ValueSpan, CultureInfo.InvariantCulture, out var attempts))
            return null;
        var name = key[(queue.Length + Marker.Length + state.Length)..];
        // With a longer name, the job's next key might be too long.
        if (NameOf(queue, Key.From(queue + name)) != name) return null;
        return new(
            queue, Enum.Parse<JobFolder>(state.Groups[1].ValueSpan, ignoreCase: true),
            new(long.Parse(state.Groups[2].ValueSpan, CultureInfo.InvariantCulture)), attempts,
            ulong.Parse(state.Groups[4].ValueSpan, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture), name);
    }

    /// <returns>Null if the text is not a <see cref="Receipt"/>.</returns>
    public static JobKey? FromReceipt(string receipt)
    {
        Span<byte> bytes = stackalloc byte[5 + Limits.KeyBytes];
        Base64Url.DecodeFromChars(receipt, bytes, out _, out var length);
        return length > 5 && Parse(Encoding.UTF8.GetString(bytes[5..length])) is { Folder: not JobFolder.Delayed } job
            && job.Receipt == receipt
                ? job
                : null;
    }

    /// <returns>Null if the text is not the <see cref="Id"/> of one of this queue's dead letters.</returns>
    public static JobKey? OfDeadLetter(string queue, string id) => Parse(PrefixOf(queue, JobFolder.Dead) + id);

    public ClaimedJob ToClaimed(Value value) => new(Queue + Name, value, Attempts, Receipt, Date);

    public DeadLetter ToDeadLetter(Value value) => new(Id, Queue + Name, value, Attempts, Date);

    private DateTimeOffset Date => DateTimeOffset.FromUnixTimeMilliseconds(Time.Milliseconds);
}

/// <summary>The folders of a queue's state, each sorted by <see cref="JobKey.Time"/>.</summary>
internal enum JobFolder
{
    /// <summary>Jobs that were pushed or released with a delay.</summary>
    Delayed,

    /// <summary>Claimed jobs that have attempts left. Each is due again when its lease ends.</summary>
    Claimed,

    /// <summary>
    /// Jobs in or after their last attempt. Each is a dead letter once its lease ends, so nothing has to move it.
    /// </summary>
    Dead,
}
