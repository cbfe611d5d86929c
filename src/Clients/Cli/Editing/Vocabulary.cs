using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Editing;

/// <summary>What can be completed at a position in a line.</summary>
internal enum Completes
{
    Nothing,
    Key,
    Value,
    Option,
    Server,
    Word,
}

/// <summary>The help and completion data for one command of the prompt.</summary>
/// <param name="Example">A line that works as written.</param>
/// <param name="Arguments">The kind of each argument; the last one repeats.</param>
internal sealed record WordHelp(
    string Name, string Usage, string Does, string Example, params Completes[] Arguments)
{
    /// <summary>The words allowed at a position of kind <see cref="Completes.Option"/>.</summary>
    public string[] Options { get; init; } = [];

    public bool TakesValue => Usage.Contains(" value", StringComparison.Ordinal) || Name == "TXN";
}

/// <summary>The prompt's commands, for help and completion.</summary>
internal static class Vocabulary
{
    private static readonly string[] Conditions = [.. ConditionOption.All.Select(option => option.Word)];

    private static readonly string If =
        string.Join(' ', ConditionOption.All.Select(option => $"[{option.Word} {(option.TakesValue ? 'v' : 'n')}]"));

    private static readonly string IfHelp =
        string.Join(", ", ConditionOption.All.Select(option => $"{option.Word}: {option.Help}"));

    public static readonly IReadOnlyList<WordHelp> Words =
    [
        new("SET", $"SET key value [EX s] [NX|XX] {If} [TYPE t]",
            $"store a value; NX: only if absent, XX: only if present, {IfHelp}",
            "SET greeting \"hello world\" EX 60", Completes.Key, Completes.Value, Completes.Option)
        { Options = ["EX", "NX", "XX", .. Conditions, "TYPE"] },
        new("GET", "GET key [> file]", "show the value, or write its bytes to a file",
            "GET logo > logo.png", Completes.Key, Completes.Value),
        new("UPD", $"UPD key value [EX s] {If} [TYPE t]",
            "replace a value; the key must exist, and keeps its expiry and type unless you give new ones",
            "UPD greeting @letter.txt", Completes.Key, Completes.Value, Completes.Option)
        { Options = ["EX", .. Conditions, "TYPE"] },
        new("DEL", $"DEL key {If}", "delete", "DEL greeting", Completes.Key, Completes.Option)
        { Options = Conditions },
        .. OperationTable.All.Where(row => row.Help is not null).Select(FromTable),
        new("INCR", "INCR key [by]", "add 1, or by, to a number; an absent key counts as 0",
            "INCR visits 10", Completes.Key, Completes.Nothing),
        new("DECR", "DECR key [by]", "subtract 1, or by, from a number", "DECR stock",
            Completes.Key, Completes.Nothing),
        new("TTL", "TTL key", "show the remaining time to live", "TTL session/7",
            Completes.Key, Completes.Nothing),
        new("TOUCH", "TOUCH key seconds", "set the time to live, from now; the value is kept",
            "TOUCH session/7 600", Completes.Key, Completes.Nothing),
        new("PERSIST", "PERSIST key", "remove the time to live", "PERSIST session/7",
            Completes.Key, Completes.Nothing),
        new("MGET", "MGET key...", "show several values", "MGET a b c", Completes.Key),
        new("MSET", "MSET key value...", "store several values, each independently", "MSET a 1 b 2",
            Completes.Key, Completes.Value),
        new("TXN", "TXN json", "compare keys, then change several atomically",
            """TXN {"then": [{"op": "delete", "key": "a"}]}""", Completes.Value, Completes.Nothing),
        new("PUSH", "PUSH prefix value [EX s] [TYPE t]", "store a value under the next key of a sequence",
            "PUSH jobs/ \"send mail\"", Completes.Key, Completes.Value, Completes.Option)
        { Options = ["EX", "TYPE"] },
        new("TAKE", "TAKE prefix", "delete the first key with a prefix, and show it", "TAKE jobs/",
            Completes.Key, Completes.Nothing),
        new("KEYS", "KEYS [prefix]", "list keys in order, page by page", "KEYS users/",
            Completes.Key, Completes.Nothing),
        new("LS", "LS [prefix]", "list the keys and folders of one level", "LS users/",
            Completes.Key, Completes.Nothing),
        new("DU", "DU [prefix]", "show the largest folders and keys", "DU users/", Completes.Key, Completes.Nothing),
        new("FIND", "FIND text [prefix]", "find keys by a part of their name", "FIND smith users/",
            Completes.Nothing, Completes.Key, Completes.Nothing),
        new("WATCH", "WATCH [prefix]", "show changes as they happen, until Ctrl-C", "WATCH users/",
            Completes.Key, Completes.Nothing),
        new("HISTORY", "HISTORY key", "list the revisions that a key has kept", "HISTORY config/app",
            Completes.Key, Completes.Nothing),
        new("REVERT", "REVERT key [revision]", "undo the last change, or go back to a revision", "REVERT config/app",
            Completes.Key, Completes.Nothing),
        new("CLEAR", "CLEAR", "delete every key, atomically", "CLEAR", Completes.Nothing),
        new("STATUS", "STATUS", "show the state of the nodes", "STATUS", Completes.Nothing),
        new("USE", "USE server", "switch to another server", "USE B",
            Completes.Server, Completes.Nothing),
        new("TIMING", "TIMING [ON|OFF]", "show how long each command took", "TIMING ON",
            Completes.Option, Completes.Nothing)
        { Options = ["ON", "OFF"] },
        new("HELP", "HELP [word]", "show this list, or help for one word", "HELP SET",
            Completes.Word, Completes.Nothing),
        new("EXIT", "EXIT", "leave the prompt (also Ctrl-D)", "EXIT", Completes.Nothing),
    ];

    public static WordHelp? Find(string word) =>
        Words.FirstOrDefault(w => w.Name.Equals(word, StringComparison.OrdinalIgnoreCase));

    /// <summary>Returns the kind of a command's argument at a zero-based position.</summary>
    public static Completes At(WordHelp word, int place) => word.Name == "MSET"
        ? word.Arguments[place % 2]
        : word.Arguments[Math.Min(place, word.Arguments.Length - 1)];

    private static WordHelp FromTable(OperationInfo operation)
    {
        var name = operation.Name.ToUpperInvariant();
        var (value, ttl, creates) = (operation.Has(Takes.Value), operation.Has(Takes.Ttl), !operation.NeedsKey);
        var usage = $"{name} key{(value ? " value" : "")}{(ttl ? " [EX s]" : "")}{(creates ? " [NX|XX]" : "")} {If}"
            + (value ? " [TYPE t]" : "");
        Completes[] places = value ? [Completes.Key, Completes.Value] : [Completes.Key];
        return new(name, usage, operation.Help!, $"{name} note{(value ? " text" : "")}", [.. places, Completes.Option])
        {
            Options = [.. usage.Split(' ', '[', ']', '|').Skip(1).Where(word => word is [>= 'A' and <= 'Z', ..])],
        };
    }
}
