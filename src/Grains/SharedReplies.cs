namespace OrleansKv.Grains;

/// <summary>
/// Builds the replies to messages that several changes share. A reply does not wait for a slow change, such as one of a
/// locked key. It carries a ticket instead, with which the client collects the remaining results.
/// </summary>
/// <param name="linger">
/// The delay for which a result waits for the others of its message. They usually end in the same commit or the next
/// one, and each additional reply costs two messages.
/// </param>
internal sealed class SharedReplies(TimeProvider time, Func<Task> linger)
{
    /// <summary>
    /// The most tickets that a node keeps. A client uses its ticket within a round trip, so only clients that are gone
    /// can reach this limit. A reply then waits for all its results.
    /// </summary>
    public const int MaxTickets = 1024;

    /// <summary>How long an unused ticket is kept. By default, its client's attempts have timed out by then.</summary>
    public static readonly TimeSpan TicketLife = TimeSpan.FromSeconds(10);

    /// <summary>The results that each ticket stands for. Also the lock for itself.</summary>
    private readonly Dictionary<Guid, (List<Task<SharedResult>> Changes, ITimer Expiry)> _tickets = [];

    /// <summary>Waits for the first result, and then briefly for the others.</summary>
    /// <param name="changes">At least one. These tasks never fail: an error is a result.</param>
    public async Task<SharedReply> ReplyAsync(List<Task<SharedResult>> changes)
    {
        var all = Task.WhenAll(changes);
        await Task.WhenAny(changes);
        if (!all.IsCompleted) await Task.WhenAny(all, linger());
        if (all.IsCompleted) return new(await all, null);

        List<SharedResult> ready = [];
        List<Task<SharedResult>> running = [];
        foreach (var change in changes)
        {
            if (change.IsCompleted) ready.Add(await change);
            else running.Add(change);
        }
        return running.Count > 0 && TryKeep(running) is { } ticket ? new([.. ready], ticket) : new(await all, null);
    }

    /// <inheritdoc cref="ISharedChangeGrain.CollectAsync"/>
    public Task<SharedReply> CollectAsync(Guid ticket) =>
        ReplyAsync(Remove(ticket) ?? throw new InvalidOperationException("The node no longer has the result."));

    /// <returns>The new ticket; null if the node has too many.</returns>
    private Guid? TryKeep(List<Task<SharedResult>> changes)
    {
#pragma warning disable RS0030 // unique among all nodes and their restarts, since Orleans may switch gateways
        var ticket = Guid.NewGuid();
#pragma warning restore RS0030
        lock (_tickets)
        {
            if (_tickets.Count == MaxTickets) return null;
            var expiry = time.CreateTimer(_ => Remove(ticket), null, TicketLife, Timeout.InfiniteTimeSpan);
            _tickets.Add(ticket, (changes, expiry));
        }
        return ticket;
    }

    private List<Task<SharedResult>>? Remove(Guid ticket)
    {
        lock (_tickets)
        {
            if (!_tickets.Remove(ticket, out var kept)) return null;
            kept.Expiry.Dispose();
            return kept.Changes;
        }
    }
}
