using System.Text;

namespace OrleansKv.Redis.Wire;

/// <summary>What an error means for the command, and so whether it may be sent again.</summary>
internal enum ErrorKind : byte
{
    /// <summary>
    /// A definite answer: success, or an error in the command itself that a retry would not fix. Such an error changes
    /// nothing, but a script keeps what it wrote before raising it.
    /// </summary>
    Final,

    /// <summary>Nothing was changed, and the same command may succeed soon.</summary>
    TryAgain,

    /// <summary>Nothing was changed, and the script may succeed when it runs with its full limits.</summary>
    NeedsTime,

    /// <summary>The change may or may not have taken effect.</summary>
    Unknown,

    /// <summary>The disks are full; nothing was changed.</summary>
    Full,
}

/// <summary>
/// Ends a command with an error reply. All refusals and failures of the engine become Redis errors here.
/// </summary>
/// <param name="message">The reply, beginning with its code.</param>
internal sealed class CommandException(string message, ErrorKind kind = ErrorKind.Final) : Exception(message)
{
    private static readonly RespReply OverloadedReply = Overloaded.Reply;

    public ErrorKind Kind => kind;

    /// <summary>
    /// The name under which this refusal is logged and counted, if real Redis would have run the command; otherwise
    /// null.
    /// </summary>
    public string? Refused { get; init; }

    public RespReply Reply => RespReply.Error(Message, kind, Refused);

    public static CommandException Syntax => new("ERR syntax error");

    public static CommandException NotAnInteger => new("ERR value is not an integer or out of range");

    public static CommandException Overflow => new("ERR increment or decrement would overflow");

    public static CommandException NoSuchKey => new("ERR no such key");

    public static CommandException Overloaded =>
        NotDone("The node is at its memory or request limit. Send fewer commands at a time.");

    public static bool IsOverloaded(RespReply reply) =>
        reply.ErrorKind == ErrorKind.TryAgain && reply.Bytes.Span.SequenceEqual(OverloadedReply.Bytes.Span);

    public static CommandException NotDone(string reason) =>
        new($"TRYAGAIN The command was not carried out. {reason}", ErrorKind.TryAgain);

    /// <summary>What to do after an unknown outcome: a plain GET would not decide it.</summary>
    public const string SettleAdvice = "To find out, read each key with GETEX.";

    public static CommandException Unknown(string what) => new($"UNKNOWN {what}", ErrorKind.Unknown);

    public static CommandException MayHaveChanged(string reason) =>
        Unknown($"The change may or may not have taken effect. {SettleAdvice} {reason}");

    /// <param name="what">
    /// The unsupported feature. It becomes a metric label, so never pass unchecked text from a client.
    /// </param>
    public static CommandException NotSupported(string what, string instead) =>
        new($"ERR {what} is not supported by OrleansKv: {instead}") { Refused = what };

    public static CommandException Arity(string command) =>
        new($"ERR wrong number of arguments for '{command}' command");

    public static CommandException TooLarge(int most) =>
        BeyondLimits(
            "a value", $"string exceeds maximum allowed size ({most} bytes): split the value among several keys");

    /// <param name="what">
    /// What exceeded a limit. It becomes a metric label, so never pass unchecked text from a client.
    /// </param>
    public static CommandException BeyondLimits(string what, string message) =>
        new($"ERR {message}") { Refused = $"{what} beyond its limits" };

    public static CommandException Of(RespReply error) =>
        new(Encoding.UTF8.GetString(error.Bytes.Span), error.ErrorKind) { Refused = error.Refused };

    public static CommandException Of(Refusal refusal) => refusal switch
    {
        Refusal.Forbidden => new("NOPERM No permissions to access a key"),
        Refusal.WrongKind => new("WRONGTYPE Operation against a key holding the wrong kind of value"),
        Refusal.ValueTooLong(var limit) => TooLarge(limit),
        Refusal.CollectionTooLong => BeyondLimits("a collection", refusal.Message),
        Refusal.NotAKey or Refusal.KeyTooLong => BeyondLimits("a key", refusal.Message),
        Refusal.Overloaded => Overloaded,
        Refusal.Unavailable(var reason) => NotDone(reason),
        Refusal.TokensUnavailable => NotDone("No majority of the nodes answers, so the token cannot be checked."),
        _ => new($"ERR {refusal.Message}"),
    };

    /// <exception cref="CommandException">The call was refused.</exception>
    public static T Checked<T>(Result<T> result) => result.Refusal is { } refusal ? throw Of(refusal) : result.Value;

    /// <returns>Null if there is no such key.</returns>
    public static ReadResult.Found? Checked(Result<ReadResult> result) => Checked<ReadResult>(result) switch
    {
        ReadResult.Unavailable(var reason) => throw NotDone(reason),
        var read => read as ReadResult.Found,
    };

    /// <returns>Committed, or why the current value did not allow the change.</returns>
    public static Outcome Checked(Result<Outcome> result) => Checked<Outcome>(result) switch
    {
        Outcome.NotApplied(var reason) => throw NotDone(reason),
        Outcome.InsufficientStorage(var reason) =>
            throw new CommandException($"OOM The disks are full, and nothing was changed. {reason}", ErrorKind.Full),
        Outcome.Unknown(var reason) => throw MayHaveChanged(reason),
        var decided => decided,
    };
}
