namespace OrleansKv.Faults;

/// <summary>samples/Bank, whose silos hold the store, with clocks that step and boots in the wrong year.</summary>
public sealed class EmbeddedClockTests : IAsyncLifetime
{
    private static readonly string[] Accounts = [.. Enumerable.Range(0, 9).Select(i => $"account-{i}")];

    private FakeClock[] _clocks = [];
    private int _balance;

    private BankCluster Bank { get; } = new();

    public async Task InitializeAsync()
    {
        _clocks = [.. Bank.Environments.Select(environment => new FakeClock(environment))];
        await Bank.StartAsync(BankCluster.All);
        await DepositAsync();
    }

    public async Task DisposeAsync() => await Bank.DisposeAsync();

    [LongClockFact]
    public async Task Steps_of_all_clocks_repeat_no_retry_and_hide_no_failure()
    {
        using var store = Bank.NewStoreClient(0);
        await ClockStepTests.AssertAppliedOnceAsync(store, () => StepAsync(TimeSpan.FromMinutes(1), "forward"));
        await StepAsync(TimeSpan.FromHours(-1), "back");
        await DepositAsync();
        await Bank.KillAsync(2);
        // With Orleans' defaults, an eviction may take over a minute.
        foreach (var account in Accounts) await Bank.ViewAsync(0, account, TimeSpan.FromMinutes(2));
        await DepositAsync();
        await Bank.StartAsync(2);
        await DepositAsync();
    }

    [LongClockFact]
    public async Task Silos_that_crashed_start_again_an_hour_earlier()
    {
        await Bank.KillAsync(BankCluster.All);
        foreach (var clock in _clocks) clock.Jump(hours: -1);
        await Bank.StartAsync(BankCluster.All);
        await DepositAsync();
    }

    [LongClockFact]
    public async Task A_silo_joins_in_the_wrong_year_and_again_on_the_right_clock()
    {
        foreach (var year in new[] { 2085, 1970 })
        {
            await RestartAsync(() => _clocks[2].JumpToYear(year));
            await RestartAsync(() => _clocks[2].Jump(0));
        }
    }

    [LongClockFact]
    public async Task A_silo_that_boots_after_2089_names_its_clock_and_leaves_no_damage()
    {
        await Bank.KillAsync(2);
        _clocks[2].JumpToYear(2099);
        Assert.NotEqual(0, await Bank.Launch(2).ExitAsync(Poll.Patience));
        Assert.Contains("The clock of this machine shows 2099", Bank.Logs);
        await RestartAsync(() => _clocks[2].Jump(0));
    }

    private async Task RestartAsync(Action meanwhile)
    {
        await Bank.KillAsync(2);
        meanwhile();
        await Bank.StartAsync(2);
        await DepositAsync();
        Assert.Equal(_balance, (await Bank.ViewAsync(2, Accounts[0])).Balance);
    }

    private async Task StepAsync(TimeSpan error, string direction)
    {
        foreach (var clock in _clocks) clock.Jump(error);
        await Poll.UntilAsync(
            "all silos log the step",
            () => BankCluster.All.All(silo => Bank[silo].Output.Any(line => line.Contains($"s {direction}: keys"))),
            state: () => Bank.Logs);
    }

    /// <summary>Waits until each account answers, and adds a cent to it.</summary>
    private async Task DepositAsync()
    {
        foreach (var account in Accounts)
        {
            Assert.Equal(_balance, (await Bank.ViewAsync(0, account)).Balance);
            Assert.Equal(_balance + 1, (await Bank.BookAsync(0, account, 1))?.Balance);
        }
        _balance++;
    }
}
