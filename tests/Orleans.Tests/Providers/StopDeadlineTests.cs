using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Providers.Tests;

/// <remarks>docs/grain-state.md, Last states.</remarks>
public sealed class StopDeadlineTests
{
    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData(30, 30, 0, 30)] // stuck from the beginning
    [InlineData(30, 30, 15, 30)]
    [InlineData(30, 30, 70, 80)]
    [InlineData(30, 30, 1000, 300)]
    [InlineData(40, 40, 70, 40)] // the program has chosen a timeout
    [InlineData(30, 5, 70, 5)] // the caller of StopAsync has
    public async Task Only_the_default_timeout_is_extended_and_only_while_the_stop_makes_progress(
        int timeoutSeconds, int canceledAt, int progressUntil, int endsAt)
    {
        var options = Options.Create(new HostOptions { ShutdownTimeout = TimeSpan.FromSeconds(timeoutSeconds) });
        var deadline = new StopDeadline(options, NullLogger<StopDeadline>.Instance, _time);
        using var host = new CancellationTokenSource(TimeSpan.FromSeconds(canceledAt), _time);
        var token = deadline.Follow(host.Token);
        // Without a synchronization context, timers and their continuations run within Advance.
        await Task.Run(() =>
        {
            for (var second = 0; second < endsAt; second++)
            {
                Assert.False(token.IsCancellationRequested, $"at {second} s");
                if (second <= progressUntil) deadline.NoteProgress();
                _time.Advance(TimeSpan.FromSeconds(1));
            }
        });
        Assert.True(token.IsCancellationRequested);
    }
}
