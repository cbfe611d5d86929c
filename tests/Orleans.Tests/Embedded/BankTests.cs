using System.Diagnostics;
using OrleansKv.TestKit.Processes;
using Xunit.Abstractions;

namespace OrleansKv.Providers.Tests.Embedded;

/// <summary>samples/Bank, whose silos hold the store, under kills and stops. The times are in the output.</summary>
[Tier(2)]
public sealed class BankTests(ITestOutputHelper output)
{
    private static readonly string[] Accounts = [.. Enumerable.Range(0, 9).Select(i => $"account-{i}")];

    /// <summary>How long a lost silo stays away at least. The other nodes take over its keys in that time.</summary>
    private static readonly TimeSpan FaultLength = TimeSpan.FromSeconds(4);

    /// <summary>Orleans evicts a silo that hangs after a minute. The other silos' writes must not need that.</summary>
    private static readonly TimeSpan BeforeEviction = TimeSpan.FromSeconds(40);

    [Fact]
    public async Task All_silos_are_killed_under_load_and_no_deposit_is_lost_or_repeated()
    {
        await using var bank = new BankCluster();
        await bank.StartAsync(BankCluster.All);
        var depositors = await DepositAsync(bank, BankCluster.All, _ => bank.KillAsync(BankCluster.All));
        await RestartAsync(bank, depositors, BankCluster.All);
        Report("all stopped together", await bank.StopAsync(BankCluster.All));
    }

    [LongFact]
    public async Task Two_of_three_killed_silos_serve_without_the_third()
    {
        await using var bank = new BankCluster();
        await bank.StartAsync(BankCluster.All);
        var depositors = await DepositAsync(bank, BankCluster.All, _ => bank.KillAsync(BankCluster.All));
        await RestartAsync(bank, depositors, [0, 2]);
    }

    [LongFact]
    public Task The_grains_of_the_others_go_on_writing_when_a_silo_is_killed() => LoseOneAsync(Signals.Kill);

    [LongFact]
    public Task The_grains_of_the_others_go_on_writing_when_a_silo_hangs() => LoseOneAsync(Signals.Stop);

    [LongFact]
    public async Task Grains_write_their_last_states_whether_the_silos_stop_together_or_in_turn()
    {
        await using var bank = new BankCluster();
        await bank.StartAsync(BankCluster.All);
        foreach (var account in Accounts) Assert.NotNull(await bank.BookAsync(0, account, 1));
        var views = 0;
        foreach (var turns in new int[][][] { [BankCluster.All], [[0], [1], [2]], [] })
        {
            views++;
            foreach (var account in Accounts) Assert.Equal(views, (await bank.ViewAsync(0, account)).Views);
            foreach (var silos in turns) Report($"{string.Join(',', silos)} stopped", await bank.StopAsync(silos));
            if (turns.Length > 0) await bank.StartAsync(BankCluster.All);
        }
    }

    [LongFact]
    public async Task One_command_runs_the_bank_and_its_reminders_outlive_it()
    {
        await using var bank = new BankCluster { Interest = "00:00:01" };
        var paid = 0L;
        foreach (var isFirst in new[] { true, false })
        {
            using var launcher = bank.Run();
            try
            {
                await bank.ServeAsync(BankCluster.All);
                if (isFirst) Assert.NotNull(await bank.BookAsync(0, "ada", 100_000));
                var before = (await bank.ViewAsync(1, "ada")).Interest;
                Assert.True(before >= paid);
                await Poll.UntilAsync(
                    "interest", async () => (paid = (await bank.ViewAsync(1, "ada")).Interest) > before);
            }
            finally
            {
                launcher.Signal(Signals.Terminate);
                await launcher.ExitAsync(Poll.Patience);
            }
        }
    }

    /// <param name="silos">Those that get the requests.</param>
    private static async Task<Depositor[]> DepositAsync(BankCluster bank, int[] silos, Func<Depositor[], Task> fault)
    {
        using var stop = new CancellationTokenSource();
        var depositors =
            Accounts.Select((account, i) => new Depositor(bank, silos[i % silos.Length], account)).ToArray();
        var running = Task.WhenAll(depositors.Select(depositor => depositor.RunAsync(stop.Token)));
        await Poll.UntilAsync("deposits", () => depositors.All(d => d.Acknowledged >= 10), state: () => bank.Logs);
        await fault(depositors);
        await stop.CancelAsync();
        await running.Soon();
        return depositors;
    }

    private async Task RestartAsync(BankCluster bank, Depositor[] depositors, int[] silos)
    {
        var since = Stopwatch.GetTimestamp();
        await bank.StartAsync(silos);
        foreach (var depositor in depositors) depositor.Check((await bank.ViewAsync(0, depositor.Account)).Balance);
        Report($"{silos.Length} restarted, and all accounts answered", Stopwatch.GetElapsedTime(since));
    }

    private void Report(string what, TimeSpan time) => output.WriteLine($"{what}: {time.TotalSeconds:0.00} s");

    /// <summary>One silo is lost, and comes back; the requests go to the others.</summary>
    private async Task LoseOneAsync(int signal)
    {
        await using var bank = new BankCluster();
        await bank.StartAsync(BankCluster.All);

        // Orleans may place all accounts on one silo, so the one with the first account is among the survivors.
        var lost = (await bank.ViewAsync(0, Accounts[0])).Silo == 2 ? 1 : 2;
        var depositors = await DepositAsync(bank, [.. BankCluster.All.Except([lost])], async all =>
        {
            var since = Stopwatch.GetTimestamp();
            bank[lost].Signal(signal);
            await Task.Delay(FaultLength);
            var others = all.Where(depositor => depositor.Home != lost).ToDictionary(d => d, d => d.Acknowledged);
            Assert.NotEmpty(others);

            // Each step has its own deadline, which demands lasting progress but no particular speed.
            for (var deposits = 5; deposits <= 200; deposits += 5)
                await Poll.UntilAsync(
                    "the others write", () => others.All(d => d.Key.Acknowledged > d.Value + deposits), BeforeEviction,
                    () => bank.Logs);
            var gap = others.Keys.Max(depositor => depositor.LongestGap(since));
            Report($"longest gap of {others.Count} grains of the others", gap);
            await bank.KillAsync(lost);
            var before = all.ToDictionary(d => d, d => d.Acknowledged);
            await bank.StartAsync(lost);
            await Poll.UntilAsync(
                "all write", () => before.All(d => d.Key.Acknowledged > d.Value + 5), state: () => bank.Logs);
        });
        foreach (var depositor in depositors) depositor.Check((await bank.ViewAsync(lost, depositor.Account)).Balance);
    }
}
