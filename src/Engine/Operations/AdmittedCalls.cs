namespace OrleansKv.Engine;

/// <summary>
/// The engine's calls with admission control, for front ends that receive a whole request in one message: the grains
/// and the embedded client. A request is admitted once, however many operations it runs, and holds its reservation
/// until its work ends. Every call may return <see cref="Refusal.Overloaded"/>.
/// </summary>
internal readonly struct AdmittedCalls(StoreEngine engine, Caller caller)
{
    private static readonly Refusal Overloaded = new Refusal.Overloaded();

    public async ValueTask<Result<ReadResult>> GetAsync(
        Key key, Consistency consistency, CancellationToken cancellation)
    {
        var demand = consistency == Consistency.Settled ? Demand.Write(0) : Demand.Read;
        using var room = TryEnter(demand with { IsUrgent = UrgentKeys.IsUrgent(key.Text) });
        var read = room is null ? Overloaded : await engine.GetAsync(In(room), key, consistency, cancellation);
        return Counted(read.Value is ReadResult.Found found && !Fits(room!, BytesOf(found.Value)) ? Overloaded : read);
    }

    public async ValueTask<Result<KeyHistory>> GetHistoryAsync(Key key, CancellationToken cancellation)
    {
        using var room = TryEnter(Demand.Read);
        var read = room is null ? Overloaded : await engine.GetHistoryAsync(In(room), key, cancellation);
        return Counted(read.Refusal is null && !Fits(room!, read.Value.Bytes) ? Overloaded : read);
    }

    public async ValueTask<Result<ListResult>> ListAsync(
        ListQuery query, bool withValues, CancellationToken cancellation)
    {
        using var room = TryEnter(Demand.Read);
        var page = room is null ? Overloaded : await engine.ListAsync(In(room), query, cancellation);
        if (page.Refusal is not null || !withValues) return Counted(page);
        return Counted(Fits(room!, page.Value.Keys.Sum(listed => BytesOf(listed.Entry.Value))) ? page : Overloaded);
    }

    public async ValueTask<Result<Outcome>> ChangeAsync(Key key, Change change, CancellationToken cancellation)
    {
        var isUrgent = UrgentKeys.IsUrgent(key.Text, creates: change.Condition.Kind == ConditionKind.Absent);
        using var room = TryEnter(Demand.Write(BytesOf(change.Value)) with { IsUrgent = isUrgent });
        return Counted(room is null ? Overloaded : await engine.ChangeAsync(In(room), key, change, cancellation));
    }

    public async ValueTask<Result<Outcome>> PushAsync(Key prefix, Change put)
    {
        using var room = TryEnter(Demand.Write(BytesOf(put.Value)));
        return Counted(room is null ? Overloaded : await engine.Sequences.PushAsync(In(room), prefix, put));
    }

    public async ValueTask<Result<TransactionOutcome>> TransactAsync(
        TransactionRequest request, CancellationToken cancellation)
    {
        // An oversized transaction must fail as too large, not as overloaded, which would invite a retry.
        var bytes = request.Then.Concat(request.Else).Sum(step => BytesOf(step.Change?.Value));
        using var room = TryEnter(Demand.Write(Math.Min(bytes, Limits.ValueBytes)));
        return Counted(
            room is null ? Overloaded : await engine.TransactAsync(In(room), request, ChargeOf, cancellation));
    }

    public async ValueTask<Result<ClaimOutcome>> ClaimAsync(ClaimRequest request, CancellationToken cancellation)
    {
        using var room = TryEnter(Demand.Write(0));
        return Counted(room is null ? Overloaded : await engine.ClaimAsync(In(room), request, ChargeOf, cancellation));
    }

    public async ValueTask<Result<Outcome>> ChangeJobAsync(JobChange change, CancellationToken cancellation)
    {
        using var room = TryEnter(Demand.Write(0));
        return Counted(room is null ? Overloaded : await engine.ChangeJobAsync(In(room), change, cancellation));
    }

    public async ValueTask<Result<QueueStatus>> QueueStatusAsync(string queue, CancellationToken cancellation)
    {
        using var room = TryEnter(Demand.Read);
        return Counted(room is null ? Overloaded : await engine.QueueStatusAsync(In(room), queue, cancellation));
    }

    public async ValueTask<Result<DeadLetterPage>> ListDeadLettersAsync(
        string queue, string? after, CancellationToken cancellation)
    {
        using var room = TryEnter(Demand.Read);
        return Counted(room is null
            ? Overloaded
            : await engine.ListDeadLettersAsync(In(room), queue, after, Limits.PageKeys, ChargeOf, cancellation));
    }

    /// <summary>These front ends do not copy a value into their response, so it is charged only once.</summary>
    private static long ChargeOf(Value value) => BytesOf(value) / Reservation.Copies;

    private static long BytesOf(Value? value) => value?.Bytes.Length ?? 0;

    /// <summary>
    /// Reserves memory for a response. The charge is capped, or a huge response could never be admitted.
    /// </summary>
    private static bool Fits(Reservation room, long bytes) => room.TryTake(Math.Min(bytes, Limits.ValueBytes));

    private Caller In(Reservation room) => caller with { Reservation = room };

    private Reservation? TryEnter(Demand demand) =>
        engine.Admission.TryEnter(demand with { HasArrived = true, IsEmbedded = caller.IsEmbedded }, caller.Client);

    private Result<T> Counted<T>(Result<T> result)
    {
        if (result.Refusal is Refusal.Overloaded) engine.Admission.CountRefused();
        return result;
    }
}
