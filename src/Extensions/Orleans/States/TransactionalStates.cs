using Orleans.Storage;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace OrleansKv.Providers.States;

/// <summary>
/// Transactional state in one key: the committed state, the prepared ones and the commit records. So each step of the
/// protocol is one atomic write.
/// </summary>
/// <remarks>
/// Key and record are those that Orleans uses for transactional state on a plain grain storage provider, so an
/// application can change between the two.
/// </remarks>
internal sealed class TransactionalStates(KeyValueGrainStorage storage) : ITransactionalStateStorageFactory
{
    public ITransactionalStateStorage<TState> Create<TState>(string stateName, IGrainContext context)
        where TState : class, new() => Create<TState>(stateName, context.GrainId);

    public ITransactionalStateStorage<TState> Create<TState>(string stateName, GrainId grain)
        where TState : class, new() => new Storage<TState>(storage, stateName, grain);

    private sealed class Storage<TState>(KeyValueGrainStorage storage, string name, GrainId grain)
        : ITransactionalStateStorage<TState>
        where TState : class, new()
    {
        /// <summary>The record as last loaded or stored. A failed write leaves it unchanged.</summary>
        private GrainState<TransactionalStateRecord<TState>> _stored = new(new());

        private Task<TransactionalStorageLoadResponse<TState>>? _loading;

        /// <summary>Loads the state, or joins the load in flight: a second one would invalidate its ETag.</summary>
        public Task<TransactionalStorageLoadResponse<TState>> Load() =>
            _loading is { IsCompleted: false } ? _loading : _loading = LoadAsync();

        private async Task<TransactionalStorageLoadResponse<TState>> LoadAsync()
        {
            var read = new GrainState<TransactionalStateRecord<TState>>();
            await storage.ReadStateAsync(name, grain, read);
            _stored = read;
            var record = read.State!;
            return new(
                read.ETag, record.CommittedState, record.CommittedSequenceId, record.Metadata,
                [.. record.PendingStates]);
        }

        public async Task<string> Store(
            string? expectedETag, TransactionalStateMetaData metadata,
            List<PendingTransactionState<TState>>? statesToPrepare, long? commitUpTo, long? abortAfter)
        {
            if (expectedETag != _stored.ETag)
                throw new InconsistentStateException(
                    $"The state '{name}' of grain {grain} was not loaded with this ETag.", _stored.ETag, expectedETag);
            var before = _stored.State!;
            var pending = new SortedDictionary<long, PendingTransactionState<TState>>();
            foreach (var state in before.PendingStates.Where(p => p.SequenceId <= (abortAfter ?? long.MaxValue))
                .Concat(statesToPrepare ?? []))
                pending[state.SequenceId] = state;
            var (sequence, committed) = (before.CommittedSequenceId, before.CommittedState);
            if (commitUpTo is { } last && last > sequence)
                (sequence, committed) = pending.TryGetValue(last, out var prepared)
                    ? (last, prepared.State)
                    : throw new InvalidOperationException(
                        $"The state '{name}' of grain {grain} cannot commit {last}, which was not prepared.");
            var next = new GrainState<TransactionalStateRecord<TState>>(new()
            {
                CommittedSequenceId = sequence,
                CommittedState = committed,
                Metadata = metadata,
                PendingStates = [.. pending.Values.Where(state => state.SequenceId > sequence)],
            }, expectedETag);
            await storage.WriteStateAsync(name, grain, next);
            _stored = next;
            return next.ETag!;
        }
    }
}
