using System.Collections.Concurrent;
using Orleans.Transactions.Abstractions;

namespace OrleansKv.Providers.Tests.Support;

[GenerateSerializer]
public sealed record Balance
{
    [Id(0)]
    public long Amount { get; set; }

    [Id(1)]
    public string? Note { get; set; }
}

public interface ISavingsGrain : IGrainWithStringKey
{
    Task<long> AddAsync(long amount, string? note = null);

    Task<long> GetAsync();

    Task RemindAsync();
}

public sealed class SavingsGrain([PersistentState("balance")] IPersistentState<Balance> balance)
    : Grain, ISavingsGrain, IRemindable
{
    /// <summary>The keys of the grains whose reminder has fired.</summary>
    public static ConcurrentBag<string> Reminded { get; } = [];

    public async Task<long> AddAsync(long amount, string? note = null)
    {
        (balance.State.Amount, balance.State.Note) = (balance.State.Amount + amount, note);
        await balance.WriteStateAsync();
        return balance.State.Amount;
    }

    public Task<long> GetAsync() => Task.FromResult(balance.State.Amount);

    public Task RemindAsync() => this.RegisterOrUpdateReminder("interest", TimeSpan.Zero, TimeSpan.FromSeconds(0.2));

    public Task ReceiveReminder(string reminderName, TickStatus status)
    {
        Reminded.Add(this.GetPrimaryKeyString());
        return Task.CompletedTask;
    }
}

public interface ILedgerGrain : IGrainWithStringKey
{
    /// <summary>Pays first and checks afterwards, so that a failure has something to roll back.</summary>
    [Transaction(TransactionOption.CreateOrJoin)]
    Task PayAsync(ILedgerGrain other, long amount);

    [Transaction(TransactionOption.CreateOrJoin)]
    Task<long> AddAsync(long amount);

    Task ActivateAsync();
}

public sealed class LedgerGrain([TransactionalState("balance")] ITransactionalState<Balance> balance)
    : Grain, ILedgerGrain
{
    public async Task PayAsync(ILedgerGrain other, long amount)
    {
        await other.AddAsync(amount);
        if (await AddAsync(-amount) < 0) throw new InvalidOperationException("The balance is too low.");
    }

    public Task<long> AddAsync(long amount) => balance.PerformUpdate(state => state.Amount += amount);

    public Task ActivateAsync() => Task.CompletedTask;
}
