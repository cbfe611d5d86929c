using Orleans.Streams;
using Orleans.Streams.Core;

namespace Bank;

/// <summary>The event of an account's stream.</summary>
/// <param name="Number">Counts the bookings of the account.</param>
[GenerateSerializer]
public sealed record Booking(long Number, long Cents);

public interface IHistory : IGrainWithStringKey
{
    /// <summary>The last ten bookings of the account, the oldest first.</summary>
    Task<Booking[]> ReadAsync();
}

[GenerateSerializer]
public sealed class HistoryState
{
    [Id(0)] public Booking[] Bookings { get; set; } = [];
}

/// <summary>
/// Subscribes to the stream of the account with the same key. Orleans activates it for the first event.
/// </summary>
[ImplicitStreamSubscription(Bookings)]
public sealed class History([PersistentState("history")] IPersistentState<HistoryState> stored)
    : Grain, IHistory, IStreamSubscriptionObserver
{
    /// <summary>The name of the stream provider, and the namespace of the streams.</summary>
    public const string Bookings = "bookings";

    public Task<Booking[]> ReadAsync() => Task.FromResult(stored.State.Bookings);

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<Booking>().ResumeAsync(AddAsync);

    /// <summary>Events arrive in order, but after a crash or a failure some arrive again.</summary>
    private async Task AddAsync(Booking booking, StreamSequenceToken? token)
    {
        if (stored.State.Bookings is [.., var last] && booking.Number <= last.Number) return;
        stored.State.Bookings = [.. stored.State.Bookings.TakeLast(9), booking];
        try
        {
            await stored.WriteStateAsync();
        }
        catch
        {
            DeactivateOnIdle(); // the event is delivered again, to an activation that has read the stored state
            throw;
        }
    }
}
