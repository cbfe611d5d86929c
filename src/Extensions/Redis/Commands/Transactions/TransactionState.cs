using System.Collections.Immutable;
using System.Text;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>A key as it was when WATCH read it.</summary>
/// <param name="Since">The timestamp before that read.</param>
internal readonly record struct WatchedKey(KeyVersion Version, long Since, bool IsAbsent);

/// <summary>The queued commands and watched keys that an EXEC runs with.</summary>
/// <param name="Bytes">The size of the requests.</param>
/// <param name="Memory">The estimated memory of the commands and the watched keys.</param>
internal sealed record QueuedCommands(
    List<RedisCall> Calls, ImmutableDictionary<Key, WatchedKey> Watched, long Bytes, long Memory)
{
    public Key[] Keys { get; } = [.. Calls.SelectMany(call => call.Keys).Union(Watched.Keys)];

    public bool Writes => Calls.Any(call => call.Writes);
}

/// <summary>
/// The open MULTI and the watched keys of a connection. Nothing is locked before EXEC. Only the reader of the
/// connection, and commands that it waits for, use it, except for <see cref="AbsentWatches"/>.
/// </summary>
internal sealed class TransactionState(RedisNode node)
{
    /// <summary>
    /// The transaction commands. The connection's read loop answers MULTI, DISCARD and UNWATCH itself, through
    /// <see cref="Take"/>.
    /// </summary>
    public static readonly RedisCommand[] Commands =
    [
        .. new[] { "multi", "discard", "unwatch" }
            .Select(name => RedisCommand.Plain(name, 1, _ => RespReply.Ok) with { NoScript = true }),
        RedisCommand.View("exec", 1, KeyPlaces.None, Execute) with { NoScript = true },
        RedisCommand.Alone("watch", -2, Role.Read, call => call.Session.Transaction.WatchAsync(call)) with
        {
            Keys = KeyPlaces.All,
            NoScript = true,
        },
    ];

    /// <summary>The estimated memory of a watched key, excluding its name.</summary>
    private const int WatchedKeyBytes = 192;

    private static readonly RespReply IsQueued = RespReply.Status("QUEUED");

    /// <summary>The commands queued since MULTI; null outside a transaction.</summary>
    private List<RedisCall>? _queued;

    private ImmutableDictionary<Key, WatchedKey> _watched = [];
    private int _watchedIn;

    /// <summary>The size of the queued requests.</summary>
    private long _bytes;

    /// <summary>The memory that the queued commands and the watched keys have taken from the node's budget.</summary>
    private long _charged;

    /// <summary>Whether a command in the open MULTI was refused, so that EXEC must abort.</summary>
    private bool _isDoomed;

    /// <summary>
    /// Whether a WATCH has failed. EXEC must then abort, since the client may have sent it before reading the error.
    /// </summary>
    private bool _isBlind;

    public ImmutableDictionary<Key, WatchedKey> Watched => Volatile.Read(ref _watched);

    /// <summary>The database of the watched keys. Read it after <see cref="Watched"/>.</summary>
    public int WatchedIn => _watchedIn;

    private static CommandException OtherDatabase =>
        CommandException.NotSupported("WATCH in another database", Databases.AreApart);

    public static CommandException TooLarge(string why) =>
        new($"EXECABORT Transaction discarded because of: {why} A pipeline without MULTI has no such limit: in "
            + "redis-py, use pipeline(transaction=False).")
        {
            Refused = "MULTI beyond its limits",
        };

    /// <returns>The reply, if the command is queued or only concerns the transaction; null if it must run.</returns>
    public RespReply? Take(RedisCall call, long bytes)
    {
        switch (call.Command.Name, _queued)
        {
            case ("multi", null):
                _queued = [];
                return RespReply.Ok;
            case ("multi", _): return RespReply.Error("ERR MULTI calls can not be nested");
            case ("exec" or "discard", null): return RespReply.Error($"ERR {call.Word(0)} without MULTI");
            case ("discard", _) or ("unwatch", null):
                End();
                return RespReply.Ok;
            case ("exec", { } queued):
                Prepare(call, queued);
                return null;
            case ("reset" or "quit", _) or (_, null): return null;
            case ("watch", _): return RespReply.Error("ERR WATCH inside MULTI is not allowed");
        }
        if (!call.Command.WorksOnDrafts) throw CommandTable.NotAtomic(call.Command, "MULTI");
        if (Databases.IsSwitch(call)) throw Databases.NoSwitch;
        if (_isDoomed) return IsQueued;
        if (_bytes + bytes > node.Limits.MaxBatchBytes)
            throw CommandException.NotSupported(
                $"MULTI with more than {node.Limits.MaxBatchBytes} bytes of commands", "split the transaction");
        Charge(bytes + call.Overhead);
        _bytes += bytes;
        _queued.Add(call);
        return IsQueued;
    }

    /// <summary>
    /// Updates the state after a request was refused. The client may already have sent the rest of its transaction, and
    /// no part may run by itself. So even a refused MULTI opens a transaction, and a refused EXEC ends it.
    /// </summary>
    /// <param name="call">The refused command; null if the request was not recognized as one.</param>
    /// <param name="droppedName">The command name of a request that the parser dropped; otherwise empty.</param>
    public void Refused(RedisCall? call, ReadOnlySpan<byte> droppedName)
    {
        if (call?.Command.Name is "exec" or "discard") End();
        else if (call is { Command.Name: "multi", Session.IsAnonymous: false, Session.OnlyListens: false })
            _queued ??= [];
        else if (call?.Command.Name is "watch" || Ascii.EqualsIgnoreCase(droppedName, "watch"u8)) _isBlind = true;
        _isDoomed = _queued is not null;
    }

    /// <summary>Replaces the watched keys from another thread, unless the connection has changed them.</summary>
    public void Replace(ImmutableDictionary<Key, WatchedKey> seen, ImmutableDictionary<Key, WatchedKey> next) =>
        Interlocked.CompareExchange(ref _watched, next, seen);

    public void End()
    {
        node.Admission.Return(_charged);
        (_queued, _watched, _bytes, _charged, _isDoomed, _isBlind) = (null, [], 0, 0, false, false);
    }

    /// <summary>
    /// The error that aborts a whole transaction because of an unsupported command. Redis would have run that command,
    /// and the others may depend on it, as a DEL depends on an earlier COPY.
    /// </summary>
    private static CommandException Aborted(CommandException refusal) =>
        new($"EXECABORT Transaction discarded because of: {refusal.Message}") { Refused = refusal.Refused };

    private static RespReply Execute(RedisCall call, KeyDraft[] keys)
    {
        var (scope, queued, since) = (call.Scope!, call.Queued!, call.Node.Time.GetTimestamp());
        if (queued.Watched.Count > 0 && scope.Versions.Any(HasChanged)) return RespReply.NullArray;
        return scope.AllOrNothing(keys, () =>
        {
            var (replies, bytes) = (new List<RespReply>(), 0L);
            foreach (var one in queued.Calls)
            {
                replies.Add(one.Apply(scope));
                if (replies[^1].ErrorKind != ErrorKind.Final) throw CommandException.Of(replies[^1]);
                if (replies[^1].Refused is not null) throw Aborted(CommandException.Of(replies[^1]));
                if ((bytes += replies[^1].Size) > call.Node.Limits.MaxBatchAnswerBytes)
                    throw TooLarge($"Its reply would be larger than {call.Node.Limits.MaxBatchAnswerBytes} bytes.");
                if (call.Node.Time.GetElapsedTime(since) > EngineLimits.EditTimeout)
                    throw TooLarge("Its commands take too long.");
            }
            return call.Afford(RespReply.Array(replies));
        });

        // A key without a revision counts as changed once its WATCH is half the tombstone grace period old. After the
        // full period, the key could have been written, deleted and erased without a trace.
        bool HasChanged((Key Key, KeyVersion Version) stored) => queued.Watched.TryGetValue(stored.Key, out var watched)
            && (watched.Version != stored.Version || (watched.Version.Revision == 0
                && call.Node.Time.GetElapsedTime(watched.Since) >= call.Node.Engine.Grace / 2));
    }

    private static async Task<KeyState> ReadAsync(RedisCall call, Key key) =>
        CommandException.Checked(await call.Node.Engine.ReadTogetherAsync(call.Caller, [key], default))[0];

    /// <summary>
    /// Reserves memory until the transaction ends. A client may keep one open indefinitely, so a large one may grow
    /// only while half of the budget is free.
    /// </summary>
    private void Charge(long bytes)
    {
        if ((_charged + bytes > EngineLimits.SentAtATime && node.Admission.IsScarce(isListing: false))
            || !node.Admission.TryTake(bytes))
            throw CommandException.Overloaded;
        _charged += bytes;
    }

    private void Prepare(RedisCall exec, List<RedisCall> queued)
    {
        if (_isDoomed) throw new CommandException("EXECABORT Transaction discarded because of previous errors.");
        if (_isBlind) throw new CommandException("EXECABORT Transaction discarded because its WATCH has failed.");
        if (_watched.Count > 0 && _watchedIn != exec.Session.Database) throw OtherDatabase;
        exec.Execute(new(queued, _watched, _bytes, _charged));
        End();
    }

    private async ValueTask<RespReply> WatchAsync(RedisCall call)
    {
        var wasBlind = _isBlind;
        _isBlind = true; // unless it gets to its end
        if (_watched.Count > 0 && _watchedIn != call.Session.Database) throw OtherDatabase;
        Key[] keys = [.. call.Keys.Except(_watched.Keys)];
        if (_watched.Count + keys.Length > Limits.LargeTransactionKeys)
            throw CommandException.NotSupported(
                $"WATCH of more than {Limits.LargeTransactionKeys} keys", "split the transaction");
        Charge(RedisCall.SizeOf(keys) + (keys.Length * WatchedKeyBytes));
        var since = node.Time.GetTimestamp();
        _watchedIn = call.Session.Database;
        // Read the keys separately. They need no common snapshot, and one combined read might be too large, or take
        // locks.
        foreach (var some in keys.Chunk(RedisLimits.ParallelKeys))
            foreach (var (key, state) in some.Zip(await Task.WhenAll(some.Select(key => ReadAsync(call, key)))))
                _watched = _watched.SetItem(key, new(state.Version, since, IsAbsent: state.Value is null));
        _isBlind = wasBlind;
        return RespReply.Ok;
    }
}
