using Orleans.Streams;

namespace Bank;

public interface IAccount : IGrainWithStringKey
{
    Task<Statement> ViewAsync();

    /// <summary>Deposits, or withdraws a negative amount. On return it is on the disks of two silos.</summary>
    /// <returns>Null if the balance is too low.</returns>
    Task<Statement?> BookAsync(int cents);
}

/// <param name="Balance">In cents, with the interest.</param>
/// <param name="Silo">Where the grain lives now.</param>
[GenerateSerializer]
public sealed record Statement(long Balance, long Interest, long Views, int Silo);

[GenerateSerializer]
public sealed class AccountState
{
    [Id(0)] public long Balance { get; set; }

    [Id(1)] public long Interest { get; set; }

    /// <summary>Not worth a write of its own: saved with the next booking, or when the grain is deactivated.</summary>
    [Id(2)] public long Views { get; set; }

    [Id(3)] public long Bookings { get; set; }

    /// <summary>
    /// Stored with the balance, so that a crash between the write and the event does not lose the event.
    /// </summary>
    [Id(4)] public List<Booking> Unpublished { get; set; } = [];
}

/// <summary>The settings of this silo.</summary>
public sealed record Branch(int Number, TimeSpan InterestPeriod);

/// <summary>An ordinary grain: nothing in it knows where its state, its reminder and its events are kept.</summary>
public sealed class Account([PersistentState("account")] IPersistentState<AccountState> stored, Branch branch)
    : Grain, IAccount, IRemindable
{
    private bool _hasUnsavedViews;

    private Statement Statement => new(stored.State.Balance, stored.State.Interest, stored.State.Views, branch.Number);

    public Task<Statement> ViewAsync()
    {
        stored.State.Views++;
        _hasUnsavedViews = stored.RecordExists;
        return Task.FromResult(Statement);
    }

    public async Task<Statement?> BookAsync(int cents)
    {
        if (stored.State.Balance + cents < 0) return null;
        if (!stored.RecordExists)
            await this.RegisterOrUpdateReminder("interest", branch.InterestPeriod, branch.InterestPeriod);
        await AddAsync(cents);
        return Statement;
    }

    /// <summary>Pays 0.1 %.</summary>
    public async Task ReceiveReminder(string reminderName, TickStatus status)
    {
        var interest = stored.State.Balance / 1000;
        if (interest == 0) return;
        stored.State.Interest += interest;
        await AddAsync(interest);
    }

    public override Task OnActivateAsync(CancellationToken cancellationToken) => PublishAsync();

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        _hasUnsavedViews ? stored.WriteStateAsync(cancellationToken) : Task.CompletedTask;

    private async Task AddAsync(long cents)
    {
        stored.State.Balance += cents;
        stored.State.Unpublished.Add(new(++stored.State.Bookings, cents));
        await SaveAsync();
        await PublishAsync();
    }

    /// <summary>
    /// The list is empty on disk only after the next write, so a new activation may send a booking again.
    /// </summary>
    private async Task PublishAsync()
    {
        await this.GetStreamProvider(History.Bookings).GetStream<Booking>(History.Bookings, this.GetPrimaryKeyString())
            .OnNextBatchAsync(stored.State.Unpublished);
        stored.State.Unpublished.Clear();
    }

    /// <summary>After a failed write the state in memory is ahead of the stored one: the next call reads it.</summary>
    private async Task SaveAsync()
    {
        _hasUnsavedViews = false;
        try
        {
            await stored.WriteStateAsync();
        }
        catch
        {
            DeactivateOnIdle();
            throw;
        }
    }
}
