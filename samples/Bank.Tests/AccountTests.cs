using Microsoft.Extensions.DependencyInjection;
using Orleans.TestingHost;

namespace Bank.Tests;

/// <summary>Each test has a silo with an empty store of its own: no server has to run, and nothing is mocked.</summary>
public sealed class AccountTests : IAsyncLifetime
{
    private readonly InProcessTestCluster _cluster = new InProcessTestClusterBuilder(initialSilosCount: 1)
        .UseOrleansKv()
        .ConfigureSilo((_, silo) => silo.AddOrleansKvStreams(History.Bookings)
            .Services.AddSingleton(new Branch(Number: 0, InterestPeriod: TimeSpan.FromHours(1))))
        .Build();

    private IAccount Ada => _cluster.Client.GetGrain<IAccount>("ada");

    public Task InitializeAsync() => _cluster.DeployAsync();

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task An_overdraft_is_refused_and_does_not_reach_the_history()
    {
        await Ada.BookAsync(100);
        Assert.Null(await Ada.BookAsync(-101));
        Assert.Equal(0, (await Ada.BookAsync(-100))?.Balance);
        Assert.Equal([new(1, 100), new(2, -100)], await HistoryAsync(bookings: 2));
    }

    [Fact]
    public async Task Balance_and_history_survive_a_crash_and_no_booking_is_counted_twice()
    {
        await Ada.BookAsync(100);
        await _cluster.KillSiloAsync(_cluster.Silos[0]);
        await _cluster.StartAdditionalSiloAsync();
        await _cluster.StopClusterClientAsync();
        await _cluster.InitializeClientAsync();

        Assert.Equal(150, (await Ada.BookAsync(50))?.Balance);
        Assert.Equal([new(1, 100), new(2, 50)], await HistoryAsync(bookings: 2));
    }

    /// <summary>Events are delivered a moment after their booking has returned.</summary>
    private async Task<Booking[]> HistoryAsync(int bookings)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (true)
        {
            var history = await _cluster.Client.GetGrain<IHistory>("ada").ReadAsync();
            if (history.Any(booking => booking.Number == bookings)) return history;
            await timer.WaitForNextTickAsync(timeout.Token);
        }
    }
}
