using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization.Serializers;
using Orleans.Storage;
using Orleans.Transactions;

namespace OrleansKv.Providers.States;

/// <summary>
/// Orleans grain storage with one key for each state. The ETag is the key's revision, and every change is conditional
/// on it.
/// </summary>
/// <remarks>
/// Revisions of a key never repeat, not even after it was deleted, so an old ETag never becomes valid again. Orleans
/// deactivates a grain whose call ends with an <see cref="InconsistentStateException"/>.
/// </remarks>
internal sealed class KeyValueGrainStorage(
    ProviderStore store, IGrainStorageSerializer serializer, IActivatorProvider activators, TimeSpan? timeToLive)
    : IGrainStorage
{
    /// <summary>The most bytes of a serialized state. Every write sends all of it, and holds it in memory.</summary>
    public const int StateBytes = 64 * 1024 * 1024;

    /// <summary>The most attempts of a load. Only another activation that keeps writing can use them up.</summary>
    private const int LoadAttempts = 8;

    /// <summary>The pause after a load's first conflict. It doubles with each further one.</summary>
    private static readonly TimeSpan LoadPause = TimeSpan.FromMilliseconds(10);

    private readonly ConditionalWeakTable<IGrainContext, JournalWrites> _journals = [];

    public StoredStates States { get; } = new(store, timeToLive);

    /// <summary>
    /// The storage being migrated from, read for states that are absent here and not marked as migrated; null if none.
    /// </summary>
    public FormerStorage? Former { get; init; }

    /// <summary>
    /// The name that separates this storage's keys from those of others; null to use the shared keys.
    /// </summary>
    public string? KeySpace { get; init; }

    /// <summary>Detects two storages using the same key; null if the silo has no other storage.</summary>
    public StateClaims? Claims { get; init; }

    /// <summary>Tells a grain's own load from a read by other code; null outside a silo.</summary>
    public IGrainContextAccessor? Caller { get; init; }

    public T Deserialize<T>(ReadOnlyMemory<byte> state) =>
        serializer.Deserialize<T>(new BinaryData(state)) ?? Create<T>();

    public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ReadStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        WriteStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
        ClearStateAsync(stateName, grainId, grainState, CancellationToken.None);

    public Task ReadStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken)
    {
        var settles = (NeedsNewRevision(typeof(T)) || OrleansStates.IsPubSub(typeof(T)))
            && Caller?.GrainContext?.GrainId == grainId;
        return ReadAsync(stateName, grainId, grainState, settles, cancellationToken);
    }

    /// <summary>Reads a state. After a failure, the caller's object is unchanged.</summary>
    /// <param name="settles">Whether to ensure that no earlier write can take effect afterward.</param>
    public async Task ReadAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, bool settles, CancellationToken cancellationToken)
    {
        var row = new Row(stateName, grainId, null, KeySpace);
        var journal = settles ? JournalOf<T>(grainId) : null;
        try
        {
            if (Claims is not null) await Claims.ClaimAsync(store, row.Key, stateName, grainId, cancellationToken);
            if (settles && OrleansStates.IsPubSub(typeof(T))) await store.SettleAsync(row.Key, cancellationToken);
            var stored = await FindAsync<T>(row, cancellationToken);
            var etag = stored?.ETag;
            if (settles && NeedsNewRevision(typeof(T)))
                (stored, etag) = await WriteBackAsync<T>(row, stored, cancellationToken);
            grainState.State = stored is { Exists: true, Bytes: var bytes } ? Deserialize<T>(bytes) : Create<T>();
            journal?.CorrectBit(grainState.State!);
            grainState.ETag = etag;
            grainState.RecordExists = stored is { Exists: true };
        }
        catch (Exception e) when (IsFault(e))
        {
            await store.Failures.NoteAsync(row.Key, e, cancellationToken);
            throw;
        }
    }

    public Task WriteStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken) =>
        ChangeAsync(new(stateName, grainId, grainState.ETag, KeySpace), grainState, isClear: false, cancellationToken);

    public Task ClearStateAsync<T>(
        string stateName, GrainId grainId, IGrainState<T> grainState, CancellationToken cancellationToken) =>
        ChangeAsync(new(stateName, grainId, grainState.ETag, KeySpace), grainState, isClear: true, cancellationToken);

    /// <summary>
    /// Whether an exception should be logged as a storage failure. Conflicts and cancellations are normal.
    /// </summary>
    private static bool IsFault(Exception e) => e is not (InconsistentStateException or OperationCanceledException);

    /// <summary>
    /// Whether Orleans takes a load of this type as proof that a write which it does not show has failed. A transaction
    /// manager then reports an abort, and a journal reuses the bit by which it recognizes its next write.
    /// </summary>
    private static bool NeedsNewRevision(Type state) => OrleansStates.IsJournal(state)
        || (state.IsGenericType && state.GetGenericTypeDefinition() == typeof(TransactionalStateRecord<>));

    /// <returns>Null unless the state is a journal, and its own grain is calling.</returns>
    private JournalWrites? JournalOf<T>(GrainId grain)
    {
        if (!OrleansStates.IsJournal(typeof(T)) || Caller?.GrainContext is not { } caller || caller.GrainId != grain)
            return null;
        return _journals.GetValue(
            caller, context => new(context.ActivationServices.GetRequiredService<ILocalSiloDetails>().ClusterId));
    }

    /// <summary>
    /// Gives a state that was just read a new revision. A read alone leaves a write open that only an absent node has
    /// stored, or that is still in transit. Each such write expects an older revision, and so can no longer land.
    /// </summary>
    /// <returns>The state, which was read again if it had changed, and its new ETag.</returns>
    private async Task<(StoredState?, string)> WriteBackAsync<T>(
        Row row, StoredState? stored, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            // An absent state needs an empty record. A placeholder would not do, because writers step over it.
            var (result, etag) = await (stored is { Entry: var entry }
                ? States.WriteBackAsync(row.Key, entry, cancellation)
                : States.ChangeAsync(
                    row.Key, null, Condition.Absent, Serialize(row, new GrainState<T>(Create<T>())), null, cancellation,
                    isEmpty: true));
            if (etag is not null) return (stored, etag);
            if (result is WriteResult.Unknown unknown)
                throw new OrleansException($"The {row} could not be loaded. Try again. {unknown.Reason}");
            if (attempt == LoadAttempts)
                throw new OrleansException(
                    $"The {row} could not be loaded, because another writer keeps changing it. Try again.");
            await Task.Delay(LoadPause * (1 << (attempt - 1)), RealTime.Clock, cancellation);
            stored = await FindAsync<T>(row, cancellation);
        }
    }

    /// <summary>Reads a state, after copying it from the former storage if it is only there.</summary>
    private async Task<StoredState?> FindAsync<T>(Row row, CancellationToken cancellation)
    {
        var stored = await States.ReadAsync(row.Key, cancellation);
        if (stored is { Exists: true } || Former is null) return stored;
        return await MigrateAsync<T>(Former, row, stored, cancellation);
    }

    /// <summary>
    /// Copies a state from the former storage, at most once. A permanent marker is written with the copy, so a state
    /// that is later cleared or expires is not copied again.
    /// </summary>
    /// <param name="stored">The empty record that the copy replaces; null if the key is absent.</param>
    /// <returns>What is stored afterward, by this call or another.</returns>
    private async Task<StoredState?> MigrateAsync<T>(
        FormerStorage former, Row row, StoredState? stored, CancellationToken cancellation)
    {
        while (await store.GetAsync(row.Marker, cancellation) is null)
        {
            var old = new GrainState<T>(Create<T>());
            if (!await former.ReadAsync(row.Name, row.Grain, old, cancellation)) return stored;
            var bytes = Serialize(row, old);
            _ = Deserialize<T>(bytes); // an unreadable copy must not take the place of the original
            var seen = row with { ETag = stored?.ETag };
            await States.ChangeAsync(row.Key, seen.ETag, seen.Condition, bytes, row.Marker, cancellation);
            stored = await States.ReadAsync(row.Key, cancellation);
            if (stored is { Exists: true }) return stored;
        }
        return await States.ReadAsync(row.Key, cancellation);
    }

    private async Task ChangeAsync<T>(Row row, IGrainState<T> state, bool isClear, CancellationToken cancellation)
    {
        var journal = JournalOf<T>(row.Grain);
        Exception? failure = null;
        var isLast = store.Stop.BeginWrite();
        try
        {
            if (!isClear) journal?.Mark(state.State!);
            if (Claims is not null) await Claims.ClaimAsync(store, row.Key, row.Name, row.Grain, cancellation);
            await (isClear ? ClearAsync(row, state, cancellation) : WriteAsync(row, state, cancellation));
            if (isClear) journal?.Forget();
        }
        catch (Exception e)
        {
            failure = e;
            if (IsFault(e)) await store.Failures.NoteAsync(row.Key, e, cancellation);
            throw;
        }
        finally
        {
            store.Stop.EndWrite(row.Key, row.Grain, isLast, failure);
        }
    }

    private async Task WriteAsync<T>(Row row, IGrainState<T> state, CancellationToken cancellation)
    {
        var bytes = Serialize(row, state);
        var (result, etag) = await States.ChangeAsync(row.Key, row.ETag, row.Condition, bytes, null, cancellation);
        row.Check(result);
        (state.ETag, state.RecordExists) = (etag, true);
    }

    private async Task ClearAsync<T>(Row row, IGrainState<T> state, CancellationToken cancellation)
    {
        // Mark the state as migrated, or the next read would bring it back from the former storage. Skip that if the
        // caller has an ETag but nothing is stored: the clear will fail, and must not hide the former state.
        if (Former is not null && await store.GetAsync(row.Marker, cancellation) is null
            && (row.Condition == Condition.Absent || await HasRecordAsync(row, cancellation)))
            await store.SetAsync(row.Marker, StoredStates.Marker, null, cancellation);
        if (row.Condition != Condition.Absent)
            row.Check((await States.ChangeAsync(row.Key, row.ETag, row.Condition, null, null, cancellation)).Result);
        else if (await store.GetSettledAsync(row.Key, cancellation) is { } found && !StateHead.IsNoState(found.Value))
            throw row.Conflict(found.Revision);
        Reset(state);
    }

    /// <summary>Whether the key holds something that has an ETag: a state or an empty record.</summary>
    private async Task<bool> HasRecordAsync(Row row, CancellationToken cancellation) =>
        await store.GetAsync(row.Key, cancellation) is { } found && !StateHead.IsPlaceholder(found.Value);

    private ReadOnlyMemory<byte> Serialize<T>(Row row, IGrainState<T> state)
    {
        var bytes = serializer.Serialize(state.State).ToMemory();
        if (bytes.Length > StateBytes && LimitOf(typeof(T)) is var limit && bytes.Length > limit)
            throw new OrleansException(
                $"The {row} has {bytes.Length} bytes, and the limit is {limit}. Nothing was written. "
                + "Split it into several states or grains, or use a more compact serializer.");
        return bytes;
    }

    /// <summary>
    /// The size limit for a type of state. It is higher for transactional state, whose record also holds the prepared
    /// versions.
    /// </summary>
    private static int LimitOf(Type state) =>
        state.IsGenericType && state.GetGenericTypeDefinition() == typeof(TransactionalStateRecord<>)
            ? StateHead.LongestState
            : StateBytes;

    private void Reset<T>(IGrainState<T> state) =>
        (state.State, state.ETag, state.RecordExists) = (Create<T>(), null, false);

    private T Create<T>() => activators.GetActivator<T>().Create();

    /// <summary>Identifies a grain's state, with the ETag that the grain last saw.</summary>
    private readonly record struct Row(string Name, GrainId Grain, string? ETag, string? Space)
    {
        public string Key { get; } = ProviderKeys.State(Grain, Name, Space);

        public string Marker => ProviderKeys.Migrated(Key);

        public Condition Condition => string.IsNullOrEmpty(ETag)
            ? Condition.Absent
            : Condition.At(ProviderKeys.Revision(ETag) ?? throw new InconsistentStateException(
                $"The ETag '{ETag}' of the {this} is not from this store. Read the state again.", null, ETag));

        public void Check(WriteResult result)
        {
            if (result is WriteResult.ConditionFailed failed) throw Conflict(failed.Revision);
            if (result is WriteResult.Unknown unknown)
                throw new InconsistentStateException(
                    $"The {this} may or may not have been changed. Read it again. {unknown.Reason}", null, ETag);
        }

        public InconsistentStateException Conflict(long? stored) => stored is { } revision
            ? new($"The {this} was changed by another writer. Read it again.", ProviderKeys.ETag(revision), ETag)
            : new($"The {this} was deleted or has expired. Read it again.", null, ETag);

        public override string ToString() => $"state '{Name}' of grain {Grain}";
    }
}
