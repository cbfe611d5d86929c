using System.Diagnostics;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>
/// samples/Bank, whose silos embed the store, is upgraded from 1.0 under load. The downtime is in the output.
/// </summary>
/// <remarks>docs/upgrading.md, Restart the nodes.</remarks>
[Collection(WholeMachineCollection.Name)]
[Trait("Part", "upgrades")]
[Tier(3)]
public sealed class EmbeddedUpgradeTests(ITestOutputHelper output)
{
    /// <summary>The account that earns interest. The others stay below the balance that earns a cent.</summary>
    private const string Saver = "saver";

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Grain_state_reminders_and_streams_survive_the_upgrade(bool areKilled)
    {
        await using var bank = new BankCluster { Interest = "00:00:02" };
        var today = bank.Program;
        bank.Program = await ReleasedProgram.BuildBankAsync(ReleasedProgram.Release10);
        await bank.StartAsync(BankCluster.All);
        Assert.NotNull(await bank.BookAsync(0, Saver, 100_000));
        using var stop = new CancellationTokenSource();
        Depositor[] depositors = [.. BankCluster.All.Select(silo => new Depositor(bank, silo, $"account-{silo}"))];
        var running = Task.WhenAll(depositors.Select(depositor => depositor.RunAsync(stop.Token)));
        await ContinueAsync(bank, depositors);

        var since = Stopwatch.GetTimestamp();
        await (areKilled ? bank.KillAsync(BankCluster.All) : bank.StopAsync(BankCluster.All));
        bank.Program = today;
        await bank.StartAsync(BankCluster.All);
        await ContinueAsync(bank, depositors);
        await stop.CancelAsync();
        await running.Soon();

        output.WriteLine($"downtime: {depositors.Max(depositor => depositor.LongestGap(since)).TotalSeconds:0.0} s");
        foreach (var depositor in depositors) await CheckAsync(bank, depositor);
        var paid = (await bank.ViewAsync(0, Saver)).Interest;
        await Poll.UntilAsync(
            "the reminder of 1.0 pays interest", async () => (await bank.ViewAsync(0, Saver)).Interest > paid);
    }

    private static Task ContinueAsync(BankCluster bank, Depositor[] depositors)
    {
        var before = depositors.ToDictionary(depositor => depositor, depositor => depositor.Acknowledged);
        return Poll.UntilAsync(
            "all deposit", () => before.All(one => one.Key.Acknowledged >= one.Value + 20), state: () => bank.Logs);
    }

    /// <summary>Each deposit is one cent, so the number of the last booking equals the balance.</summary>
    private static async Task CheckAsync(BankCluster bank, Depositor depositor)
    {
        var balance = (await bank.ViewAsync(0, depositor.Account)).Balance;
        depositor.Check(balance);
        await Poll.UntilAsync(
            $"the stream of {depositor.Account} delivers booking {balance}",
            async () => await bank.HistoryAsync(0, depositor.Account) is [.., var last] && last.Number >= balance);
    }
}
