namespace OrleansKv.Engine;

/// <summary>
/// The reason why the engine did not carry out a call; nothing was changed. Each client interface maps refusals to its
/// own errors in one place. A change that did reach the store ends with a <see cref="Outcome"/> instead.
/// </summary>
/// <param name="Message">A human-readable explanation that suits every client interface.</param>
internal abstract record Refusal(string Message)
{
    public sealed record WrongToken()
        : Refusal("The token does not exist, or was revoked; the request was not carried out.");

    public sealed record TokensUnavailable()
        : Refusal(
            "No majority of the nodes answers, so the token cannot be checked; the request was not carried out. Check "
            + "the other nodes and the network.");

    public sealed record Forbidden(Need Need, Grant Grant)
        : Refusal($"This needs {Need}; this token allows: {Grant}. Nothing was carried out.");

    public sealed record NoTokens()
        : Refusal(
            "The cluster has no \"tls\", and tokens are sent over TLS only. Every client has full access: to use "
            + "tokens, set up TLS.");

    public sealed record TokenExists(string Name) : Refusal(
        $"There is a token '{Name}', or one with the same secret: revoke it first, or choose another name.");

    public sealed record TooManyTokens(int Limit)
        : Refusal($"The token table is full ({Limit:N0} tokens or 1 MiB). Revoke unused tokens.");

    public sealed record NoSuchToken(string Name) : Refusal($"No token is named '{Name}'.");

    public sealed record NotAKey(string Name, KeyError Error) : Refusal(Error.Message());

    public sealed record NotAPrefix(KeyError Error)
        : Refusal(Error == KeyError.TooLong ? "The prefix is longer than any key." : Error.Message());

    public sealed record KeyTooLong(int Limit) : Refusal($"A key may have at most {Limit:N0} bytes of UTF-8.");

    public sealed record ValueTooLong(int Limit)
        : Refusal($"A value may have at most {Limit:N0} bytes; nothing was stored.");

    public sealed record CollectionTooLong(ValueKind Kind, int Bytes, int Limit) : Refusal(
        $"The {Kind.Name()} would be stored as {Bytes} bytes of JSON, in which binary data takes a third more, and a "
        + $"value may have at most {Limit}: split it among several keys.");

    /// <summary>The key holds a value of another <see cref="ValueKind"/>.</summary>
    public sealed record WrongKind() : Refusal("The key holds another kind of value.");

    /// <summary>An invalid request for which no client interface needs a more specific error.</summary>
    public sealed record Invalid(string Message) : Refusal(Message);

    public sealed record TooManyKeys(int Keys) : Refusal(
        $"A transaction may name at most {Limits.LargeTransactionKeys:N0} keys, and this one names {Keys:N0}: "
        + "split it. Nothing was changed.");

    public sealed record Overloaded()
        : Refusal("The node is at its memory or request limit; the request was not carried out. Send fewer at a time.");

    public sealed record AnswerTooLong()
        : Refusal("The preceding values fill the response: read this key separately, or in another batch.");

    public sealed record NotBegun()
        : Refusal("The batch took too long, or the node is stopping; send this operation again.");

    /// <summary>A backup cannot begin, or the snapshots that a backup or a listing was reading are lost.</summary>
    public sealed record NoSnapshot(string Message) : Refusal(Message);

    /// <summary>The call conflicts with an unfinished restore, or with the way that a restore has ended.</summary>
    public sealed record RestoreConflict(string Message) : Refusal(Message);

    /// <summary>The client has used a cluster whose data this one does not have (rule R177).</summary>
    public sealed record DifferentCluster(Guid Expected, Guid Found) : Refusal(
        $"This is a different or emptied cluster: the client has used the data {Expected:N}, and found the cluster "
        + $"{Found:N}. Correct the address, or finish restoring a backup of that data here. To use this cluster as it "
        + "is, restart the client.");

    /// <summary>No majority answered a read that the call needs.</summary>
    public sealed record Unavailable(string Message) : Refusal(Message);
}
