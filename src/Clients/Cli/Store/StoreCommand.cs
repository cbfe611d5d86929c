using System.Globalization;
using System.Text;

namespace OrleansKv.Cli.Store;

/// <summary>A command on the store, from the prompt or from a command line.</summary>
internal abstract record StoreCommand
{
    /// <summary>Whether the command is certain to change nothing in the store.</summary>
    public bool IsReadOnly => this is Get or GetMany or TimeToLive or Keys or CountKeys or Folder or Measure or Watch
        or History or Diff or ListPolicies or Revert { IsDryRun: true };

    /// <summary>A command that changes one key, with any operation of <see cref="OperationTable"/>.</summary>
    /// <param name="Raw">A value that it returns is written unchanged, without a trailing newline.</param>
    public sealed record Write(string Key, Change Change, bool Raw = false) : StoreCommand
    {
        /// <param name="ttl">Seconds until the key expires, in whole milliseconds; null: never.</param>
        public static Write Of(
            OperationInfo operation, string key, Condition condition = default, Content? content = null, long by = 0,
            double? ttl = null) =>
            new(key, operation.NewChange(condition, content?.ToValue(), by, (long)Math.Round((ttl ?? 0) * 1000)));
    }

    /// <summary>Replaces the value of an existing key, which keeps its expiry unless the put has one.</summary>
    /// <param name="Untyped">The new value if it takes the key's media type; null if the user gave a type.</param>
    public sealed record Update(Write Put, Content? Untyped) : StoreCommand;

    /// <param name="Raw">The bytes unchanged, without a trailing newline.</param>
    /// <param name="File">Where to write the bytes instead of the screen.</param>
    public sealed record Get(string Key, bool Raw, string? File = null) : StoreCommand
    {
        /// <summary>The revision to read; null for the current one.</summary>
        public long? Revision { get; init; }

        public Consistency Consistency { get; init; }
    }

    public sealed record TimeToLive(string Key) : StoreCommand;

    public sealed record GetMany(IReadOnlyList<string> Names) : StoreCommand;

    public sealed record SetMany(IReadOnlyList<KeyValuePair<string, Content>> Pairs) : StoreCommand;

    /// <param name="Json">Standard JSON in UTF-8.</param>
    public sealed record Transact(ReadOnlyMemory<byte> Json) : StoreCommand
    {
        /// <exception cref="CliException">It is not JSON.</exception>
        public static Transact Of(Content content) =>
            new((content with { Noun = "transaction" }).As(Value.Json).Bytes);
    }

    /// <param name="Limit">Most keys to list; null for all.</param>
    public sealed record Keys(KeyRange Range, int? Limit) : StoreCommand;

    public sealed record CountKeys(KeyRange Range) : StoreCommand;

    public sealed record Folder(FolderQuery Query) : StoreCommand;

    /// <param name="Limit">How many of the largest entries to show.</param>
    public sealed record Measure(FolderQuery Query, int Limit = Measure.Usual) : StoreCommand
    {
        public const int Usual = 20;
    }

    public sealed record DeleteRange(KeyRange Range) : StoreCommand;

    /// <param name="Put">Its key is the prefix of the sequence.</param>
    public sealed record Push(Write Put) : StoreCommand;

    /// <param name="IsPattern">The prefix was written with a '*', so it may end in the middle of a name.</param>
    public sealed record Take(KeyRange Range, bool IsPattern = false) : StoreCommand;

    /// <param name="Values">False to omit the values.</param>
    /// <param name="Snapshot">Begin with everything that exists.</param>
    /// <param name="Count">Changes after which it ends; null: it does not end.</param>
    public sealed record Watch(
        string Prefix, bool Values = true, bool Snapshot = false, int? Count = null) : StoreCommand
    {
        /// <summary>Whether the watch shows every revision that a history keeps, and reports missing ones.</summary>
        public bool WithHistory { get; init; }

        /// <inheritdoc cref="WatchQuery.SkipRenewals"/>
        public bool SkipRenewals { get; init; }
    }

    public sealed record History(string Key) : StoreCommand;

    /// <param name="From">The earlier revision; null for the one before the newest.</param>
    /// <param name="To">The later revision; null for the newest.</param>
    public sealed record Diff(string Key, long? From, long? To) : StoreCommand;

    /// <summary>Returns keys to an earlier revision or time. Without either, it undoes the last change.</summary>
    /// <param name="Text">A key, or a prefix, which needs a time.</param>
    public sealed record Revert(
        string Text, long? To = null, PastTime? Before = null, bool IsPrefix = false, bool IsDryRun = false)
        : StoreCommand;

    /// <param name="Text">A key or a prefix.</param>
    public sealed record Purge(string Text, bool IsPrefix) : StoreCommand;

    /// <param name="Confirm">Asks the user a question; null: --yes was given.</param>
    public sealed record Keep(HistoryPolicy Policy, Func<string, CancellationToken, Task<bool>>? Confirm)
        : StoreCommand;

    public sealed record ListPolicies : StoreCommand;

    public sealed record EndPolicy(string Prefix) : StoreCommand;

    public sealed record Clear : StoreCommand;
}

/// <summary>
/// Defines a write condition that takes an argument, with its command-line option (--if-revision) and its keyword at
/// the prompt (REV).
/// </summary>
/// <param name="Argument">
/// The argument's name in the help. One named "value" is read like the value of 'kv set', so it may be an @file.
/// </param>
internal sealed record ConditionOption(
    string Flag, string Word, string Argument, string Help, Func<Content, Condition> Parse)
{
    public static readonly IReadOnlyList<ConditionOption> All =
    [
        new("--if-revision", "REV", "revision", "only at this revision", Revision),
        new("--if-value", "IFEQ", "value", "only if it has this value",
            given => Condition.ValueEquals(given.Bytes.Span)),
    ];

    public bool TakesValue => Argument == "value";

    public static ConditionOption? Find(string word) =>
        All.FirstOrDefault(option => option.Word.Equals(word, StringComparison.OrdinalIgnoreCase));

    public static long ParseRevision(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var revision)
            ? revision
            : throw CliException.Usage($"'{Print.Visible(text)}' is not a revision.");

    private static Condition Revision(Content given) =>
        Condition.At(ParseRevision(Encoding.UTF8.GetString(given.Bytes.Span)));
}
