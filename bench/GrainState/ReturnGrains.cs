using Orleans.EventSourcing;
using Orleans.Placement;
using Orleans.Providers;
using Orleans.Transactions.Abstractions;

namespace OrleansKv.GrainState;

[GenerateSerializer]
public sealed class Funds
{
    [Id(0)] public int Amount { get; set; }
}

public interface IAccount : IGrainWithStringKey
{
    /// <summary>Transfers one unit. This account writes first, and so manages the transaction.</summary>
    [Transaction(TransactionOption.Create)]
    Task PayAsync(IAccount payee);

    [Transaction(TransactionOption.Join)]
    Task ReceiveAsync();

    [Transaction(TransactionOption.Create)]
    Task<int> GetAsync();

    Task DeactivateAsync();
}

[PreferLocalPlacement]
public sealed class Account([TransactionalState("funds")] ITransactionalState<Funds> funds) : Grain, IAccount
{
    public async Task PayAsync(IAccount payee)
    {
        await funds.PerformUpdate(state => state.Amount--);
        await payee.ReceiveAsync();
    }

    public Task ReceiveAsync() => funds.PerformUpdate(state => state.Amount++);

    public Task<int> GetAsync() => funds.PerformRead(state => state.Amount);

    public Task DeactivateAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }
}

public interface IDiary : IGrainWithStringKey
{
    /// <summary>Returns once the event is confirmed.</summary>
    Task AddAsync(string entry);

    Task<List<string>> LoadAsync();
}

public abstract class Diary : JournaledGrain<List<string>, string>, IDiary
{
    public Task AddAsync(string entry)
    {
        RaiseEvent(entry);
        return ConfirmEvents();
    }

    public async Task<List<string>> LoadAsync()
    {
        await RefreshNow();
        return State;
    }

    protected override void TransitionState(List<string> state, string @event) => state.Add(@event);
}

[PreferLocalPlacement, LogConsistencyProvider(ProviderName = "LogStorage")]
public sealed class LogDiary : Diary;

[PreferLocalPlacement, LogConsistencyProvider(ProviderName = "StateStorage")]
public sealed class StateDiary : Diary;
