using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>Sends a request and retries it, for the client and the command line.</summary>
/// <param name="probes">Null if the servers must get no other requests than those of the caller.</param>
internal sealed class Sender(RetryLoop<Server> loop, Attempts attempts, ServerProbes? probes) : IDisposable
{
    public Attempts Attempts => attempts;

    /// <param name="later">The servers of the rounds after the first; null: the same.</param>
    /// <param name="isLost">Whether the cluster has given up on a server; null: only the probes decide.</param>
    /// <param name="probesFirst">Whether the first attempt waits until its server has answered a probe.</param>
    public async Task<RetryResult<KvReply>> SendAsync(
        string name, IReadOnlyList<Server> servers, KvRequest request, TimeSpan? deadline,
        CancellationToken cancellation, Func<IReadOnlyList<Server>>? later = null, Func<Server, bool>? isLost = null,
        bool probesFirst = false)
    {
        var isSentOnce = request.Repetition == Repetition.Never;
        var called = attempts.Time.GetTimestamp();

        // A request that cannot be sent again must not go to a node that hangs.
        if (probes is not null && (probesFirst || (isSentOnce && servers.Count > 1)))
        {
            var start = attempts.Time.GetTimestamp();
            var whole = deadline ?? loop.Policy.Deadline;
            await probes.ProbeFirstAsync(CurrentServers, whole, cancellation).ConfigureAwait(false);
            var spent = attempts.Time.GetElapsedTime(start);
            deadline = spent < whole / 2 ? whole - spent : whole / 2;
            servers = CurrentServers();
        }
        probes?.Refresh(servers);
        var age = new RepeatAge(attempts.Time);
        Attempts.LossCheck? givesUp = isSentOnce || probes is null ? null : GivesUp;
        var operation = new Operation(name, request.Repetition, deadline)
        {
            Bytes = request.Body?.Length ?? 0,
            IsUrgent = request.IsUrgent,
            IsForOneKey = request.IsForOneKey,
            IsLocal = request.IsLocal,
            Wait = request.Wait,
        };
        var began = attempts.Time.GetTimestamp();
        var ending = await loop.RunAsync<KvReply>(operation, servers, TryAsync, cancellation, later)
            .ConfigureAwait(false);
        return ending is RetryResult<KvReply>.Answered(var reply, { } lost)
            ? new RetryResult<KvReply>.Answered(reply with { Lost = lost })
            : ending;

        IReadOnlyList<Server> CurrentServers() => later?.Invoke() ?? servers;

        async Task<Attempt<KvReply>> TryAsync(Server server, TimeSpan maxWait, CancellationToken stop)
        {
            if (request.Wait > TimeSpan.Zero)
                request = request with { Wait = operation.WaitAfter(attempts.Time.GetElapsedTime(began)) };
            var trying = request.Repetition == Repetition.Read
                ? attempts.TryAsync(server, request, maxWait, stop, givesUp)
                : age.TryAsync(since => attempts.TryAsync(server, Aged(since), maxWait, stop, givesUp));
            var end = await trying.ConfigureAwait(false);
            if (end is Attempt<KvReply>.Answered or { Cause: FailureCause.Overloaded }) probes?.Health.Heard(server);
            return end;
        }

        // A request that comes with an age repeats a change that its caller has sent in another request.
        KvRequest Aged(TimeSpan? since) => request.Age is { } earlier
            ? request with { Age = earlier + attempts.Time.GetElapsedTime(called) }
            : request with { Age = since, Received = age.Received };

        bool GivesUp(Server server, TimeSpan overdue, bool isConnecting)
        {
            // A node that answers other calls is only busy. Sending this call elsewhere would double its work.
            if (probes!.Health.WasHeardLately(server)) return false;
            // Each probe would need a connection of its own, and make the crowd later still.
            if (attempts.Time == RealClock.Time && StartTurns.OfProcess.Explains(overdue)) return false;
            if (isLost?.Invoke(server) == true) return true;
            if (CurrentServers() is not [_, _, ..] all || !probes.IsLost(server, all, overdue)) return false;
            // Only a failed connection proves that such a change was not sent. If it were abandoned, it would count as
            // possibly applied, and a failed condition at the next node would become an unknown outcome.
            if (isConnecting) return false;
            // The last attempt of a change gets all its time: giving up could only make the outcome unknown.
            return request.Repetition != Repetition.InWindow || age.LostAnswers < loop.Policy.LostAnswerRetries;
        }
    }

    public void Dispose() => attempts.Dispose();
}
