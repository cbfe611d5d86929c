using OrleansKv.Consensus.Binary;

namespace OrleansKv.Engine;

/// <summary>
/// One attempt's view of the receipt of a command, such as a clear or the creation of a token (rule R183). All attempts
/// with one idempotency key share the receipt. It first holds the version of the state that the command replaces, and
/// then the answer.
/// </summary>
/// <remarks>
/// The answer is stored before any client gets it. So an attempt that finds no answer after it has read the state has
/// not seen the effect of any command that the client sent later, and its compare-and-set cannot undo one.
/// The format is persistent (src/Consensus/Codec/FORMAT.md).
/// </remarks>
internal sealed class CommandReceipt(ICommandStore store, OperationId id)
{
    /// <summary>The result of an attempt that stops because it cannot tell whether another one was answered.</summary>
    public static readonly Outcome Unreadable =
        new Outcome.NotApplied("No majority of the replicas answered in time.");

    private const string OfVersion = "application/x-version";

    private static readonly Outcome Overtaken = new Outcome.Unknown(
        "An earlier attempt may have been applied, and other changes have followed it.")
    { Cause = Cause.Forgotten };

    private ReadResult.Found? _stored;

    /// <summary>The revision of the receipt that this attempt created; null if it has created none.</summary>
    private long? _ownRevision;

    /// <summary>The answer that some attempt has stored, as of the last read; null if there is none.</summary>
    public Value? Answer => _stored is { Value: { ContentType: not OfVersion } answer } ? answer : null;

    /// <summary>The version that the command replaces; null until an attempt has chosen it.</summary>
    public long? Version => _stored is { Value: { ContentType: OfVersion, Bytes: var bytes } }
        ? new ByteReader(bytes.Span).Number()
        : null;

    /// <summary>Reads the receipt.</summary>
    /// <returns>False if no majority answered.</returns>
    public async Task<bool> RefreshAsync()
    {
        var read = await store.GetAsync(id);
        if (read is ReadResult.Unavailable) return false;
        _stored = read as ReadResult.Found;
        return true;
    }

    /// <summary>
    /// Asks for permission to replace a version of the state. Call it after reading that version, and write by
    /// compare-and-set. A second call says that this attempt's last compare-and-set has failed.
    /// </summary>
    /// <returns>Null if the attempt may write; otherwise its result.</returns>
    public async Task<Outcome?> ClaimAsync(long version)
    {
        while (await RefreshAsync())
        {
            // Another attempt may have replaced the recorded version. Replacing a later one would apply the command
            // twice, so only the attempt that is alone may move on.
            var isAlone = _stored is null || _stored.Revision == _ownRevision;
            if (Answer is not null || (!isAlone && Version != version)) return Overtaken;

            // An attempt that joins writes too, so that the first one learns that it is no longer alone.
            var to = new ByteWriter(10);
            to.Number(version);
            var claim = new Value(to.WrittenMemory, OfVersion);
            var written = await store.CompareAndSetAsync(id, claim, _stored?.Revision);
            if (written is Outcome.ConditionFailed) continue;
            if (written is not Outcome.Committed { Revision: var revision }) break;
            _stored = new(claim, revision, null);
            if (isAlone) _ownRevision = revision;
            return null;
        }
        return new Outcome.NotApplied("The receipt of the command could not be stored in time.");
    }

    /// <summary>Withdraws the claim of an attempt that has changed nothing, unless another one has joined it.</summary>
    public Task WithdrawAsync() =>
        _ownRevision is { } revision ? store.CompareAndSetAsync(id, null, revision) : Task.CompletedTask;

    /// <summary>Stores an answer, unless another attempt was first. Either way, send <see cref="Answer"/>.</summary>
    /// <returns>False if no majority answered.</returns>
    public async Task<bool> FinishAsync(Value answer)
    {
        while (Answer is null)
        {
            var written = await store.CompareAndSetAsync(id, answer, _stored?.Revision);
            if (written is Outcome.Committed { Revision: var revision }) _stored = new(answer, revision, null);
            else if (written is not Outcome.ConditionFailed || !await RefreshAsync()) return false;
        }
        return true;
    }
}
