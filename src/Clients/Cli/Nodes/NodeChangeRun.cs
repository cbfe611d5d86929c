using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Http;
using OrleansKv.Cli.Local;
using static OrleansKv.Cli.Local.StatusVoters;

namespace OrleansKv.Cli.Nodes;

/// <summary>
/// 'node add', 'remove', 'replace' and 'cancel': starts a change of the voters and follows it to its end. The cluster
/// carries it out, so the command can be interrupted and repeated.
/// </summary>
/// <param name="patience">How long it waits while no node has a majority.</param>
internal sealed class NodeChangeRun(Terminal terminal, Connection connection, TimeSpan patience, bool json)
    : IDisposable
{
    private const string MayContinue =
        "The cluster may still carry out the change: repeat the command to follow it, or see 'kv status'.";

    /// <summary>The shortest time between two progress lines that differ only in their numbers.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    /// <summary>How long to wait for a node that was started a moment ago.</summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long to wait for the voters to notice a new node in their cluster file, which they read every second.
    /// </summary>
    private static readonly TimeSpan FileTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long to wait for the nodes to catch up after a change. A timeout is only a warning, since catching up just
    /// decides how soon another node may be stopped.
    /// </summary>
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(60);

    /// <summary>How long a new voter may be out of reach after the change, as during a reconnection.</summary>
    private static readonly TimeSpan AbsenceTimeout = TimeSpan.FromSeconds(10);

    private readonly ClusterWatch _cluster = new(terminal.Time, connection);
    private readonly OwnNodes? _own = OwnNodes.Of(terminal, connection, json);
    private (string Line, long At) _shown = ("", 0);
    private bool _isRequested;

    /// <param name="wait">False: return when the change has started.</param>
    public async Task<int> RunAsync(NodeChange asked, bool wait, CancellationToken cancellation)
    {
        try
        {
            return await ChangeAsync(asked, wait, cancellation);
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            throw new CliException(ExitCode.Interrupted, _isRequested
                ? $"Interrupted. {MayContinue}" + (asked.IsCancel ? "" : " Until it ends, 'kv node cancel' cancels it.")
                : "Interrupted before the change was requested.");
        }
    }

    public void Dispose()
    {
        _cluster.Dispose();
        _own?.Dispose();
    }

    private async Task<int> ChangeAsync(NodeChange asked, bool wait, CancellationToken cancellation)
    {
        await _cluster.PollAsync(cancellation);
        var change = asked.WithLetters(_cluster.NodeOf);
        var before = _cluster.Newest;
        if (before?.RunsOlderRelease() == true)
            throw CliException.Usage("The nodes run a release before 2.0: upgrade them, or use their own kv.");
        Check(change, before);
        var started = _own is null || before is null ? [] : await _own.StartAsync(change.Add, _cluster, cancellation);
        await StartAsync(change, started, cancellation);
        var warning = Announce(change, before);
        if (!wait && before is not null && !change.IsDoneIn(before)) return Print("started", before, warning);
        var end = await FollowAsync(change, before?.ConfigurationEpoch ?? 0, cancellation);
        var isDone = change.IsDoneIn(end);
        if (isDone) await CatchUpAsync(change, end, cancellation);
        if (isDone) await DemandNewDisksAsync(change, end, cancellation);
        if (isDone) Report(Result(change, before, end));
        var named = change.IsCancel ? before?.Change?.Joining ?? [] : change.Add.Concat(change.Remove);
        await DismissAsync([.. named.Where(node => !end.HasMember(node))]);
        if (isDone) return Print("done", end, warning);
        throw new CliException(
            ExitCode.NotReady,
            "The change was canceled, by 'kv node cancel' or because too few of the new voters were up. "
            + $"The voters are {Text(end.Voters ?? [])}.");
    }

    /// <summary>
    /// Refuses a change that would result in too many voters. The cluster checks this too, but only after the new nodes
    /// have been started.
    /// </summary>
    private static void Check(NodeChange change, ClusterStatus? status)
    {
        if (change.Add.Count == 0 || status?.Voters is not { } voters) return;
        if (change.VotersAfter(voters).Length is > Limits.Voters and var count)
            throw CliException.Usage($"That would be {count} voters: a cluster has at most {Limits.Voters}.");
    }

    /// <param name="started">Nodes that were started for this change; they are stopped if it is refused.</param>
    private async Task StartAsync(NodeChange change, IReadOnlyList<string> started, CancellationToken cancellation)
    {
        var since = terminal.Time.GetTimestamp();
        // The last poll may have seen earlier processes of these nodes.
        if (started.Count > 0) await _cluster.PollAsync(cancellation);
        for (var isFirst = true; (Starting() ?? Awaited(change, Waited())) is { } node; isFirst = false)
        {
            _own?.Check(started);
            if (isFirst) Report($"Waiting until {node} is connected to the other nodes.");
            await _cluster.PollLaterAsync(cancellation);
        }
        _isRequested = true;
        var reply = await RequestAsync(change, cancellation);
        if (reply.Succeeded) return;
        var failure = StoreClient.FailureOf(reply);

        // The new nodes must stay up if they may become voters.
        if (reply.Status >= 500)
            throw new CliException(ExitCode.Unknown, $"{failure.Message} {MayContinue}");
        if (started.Count > 0) await _own!.StopAsync(started, isUnused: true);
        throw _cluster.Newest?.ChangeText() is { } other && !change.IsCancel
            ? CliException.Usage($"{failure.Message} {other}; 'kv node cancel' cancels that.")
            : failure;

        TimeSpan Waited() => terminal.Time.GetElapsedTime(since);

        string? Starting() => _cluster.Newest is { Ready: true } && Waited() < StartTimeout
            ? started.FirstOrDefault(node => _cluster.Of(node) is null)
            : null;
    }

    /// <summary>
    /// Requests the change on condition that the voters are still as last seen, so that the request cannot undo a
    /// later change if it is delayed.
    /// </summary>
    private async Task<KvReply> RequestAsync(NodeChange change, CancellationToken cancellation)
    {
        while (true)
        {
            var seen = _cluster.Newest?.ConfigurationEpoch;
            var request = change.Request with { IfMatch = seen is > 0 ? $"\"{seen}\"" : null };
            var reply = await connection.Client.SendAsync(_cluster.Servers, request, cancellation);
            if (reply.Status != 412) return reply;
            await _cluster.PollLaterAsync(cancellation);
            if (_cluster.Newest?.ConfigurationEpoch == seen) return reply;
        }
    }

    /// <returns>A new node that a voter does not reach yet; null if there is none, or time is up.</returns>
    private string? Awaited(NodeChange change, TimeSpan waited) => change.Joining.FirstOrDefault(node =>
        (change.Replace is not null || _cluster.Newest?.HasMember(node) == false)
        && _cluster.Answers.Where(status => status.Ready && status.Node != node).Any(voter =>
            voter.Nodes.FirstOrDefault(seen => seen.Node == node) is { } seen
                ? seen.State is "unreachable" or "suspected" && waited < StartTimeout
                : change.Replace is null && waited < (_own is null ? FileTimeout : StartTimeout)));

    /// <returns>The warning that was printed; null if there is none.</returns>
    private string? Announce(NodeChange change, ClusterStatus? before)
    {
        if (change.Replace is { } node)
            Report($"The new disk of {node} is being filled from the other nodes. It gets its vote when that is done.");
        if (change.Replace is not null || change.IsCancel || before?.Voters is not { } voters) return null;
        var after = change.VotersAfter(voters);
        if (!change.IsDoneIn(before)) Report($"Changing the voters from {Text(voters)} to {Text(after)}.");
        var warning = Warning(voters.Count, after.Length);
        if (warning is not null && !json) terminal.Error.WriteLine($"warning: {warning}");
        return warning;
    }

    private static string? Warning(int before, int after)
    {
        var (was, now) = ((before - 1) / 2, (after - 1) / 2);
        if (now >= was) return EvenWarning(after);
        var fewer = now > 0
            ? $"The cluster will tolerate {Shell.Print.Count(now, "failure")} instead of {was}."
            : "The cluster will tolerate no failure" + (after == 1 ? ", and one disk will have the only copy." : ".");
        return $"{EvenWarning(after)} {fewer}".TrimStart();
    }

    /// <param name="epoch">The epoch of the configuration before the request.</param>
    /// <returns>A status after the change, or after its cancellation.</returns>
    private async Task<ClusterStatus> FollowAsync(NodeChange change, long epoch, CancellationToken cancellation)
    {
        var served = terminal.Time.GetTimestamp();
        while (true)
        {
            await _cluster.PollLaterAsync(cancellation);
            var status = _cluster.Newest;
            // A removed node may know the end of the change before the remaining voters do. They then need it to learn
            // that end, so it must not be dismissed yet.
            if (status is { Change: null } and ({ Ready: true } or { Removed: true }) && _cluster.IsConfirmed(status))
            {
                if (change.IsDoneIn(status)) return status;
                if (status.ConfigurationEpoch > epoch && status.Voters is not null && !MayJoin(change)) return status;
            }
            if (_cluster.Answers.Any(answer => answer.Ready)) served = terminal.Time.GetTimestamp();
            else if (terminal.Time.GetElapsedTime(served) > patience)
                throw new CliException(
                    ExitCode.Unknown,
                    $"No node has had a majority for {patience.TotalSeconds:0.###} s; 'kv doctor' says why. "
                    + (change.Remove.Count > 0 ? $"Keep {Text(change.Remove)} running. " : "") + MayContinue);
            if (Progress(change, status) is { } line) Show(line);
        }
    }

    /// <summary>
    /// Whether a node with a replaced disk may still show up as a voter. The other nodes can take a moment to see its
    /// vote.
    /// </summary>
    private bool MayJoin(NodeChange change) =>
        change.Replace is { } node && _cluster.Of(node) is { ProblemCode: not ProblemCodes.NoVote };

    private string? Progress(NodeChange change, ClusterStatus? status)
    {
        if (status is null) return "No node answers; waiting.";
        if (!_cluster.Answers.Any(answer => answer.Ready)) return "No node has a majority; waiting.";
        if (change.IsCancel) return null;
        if (status.Change is { Step: not "filling" } step)
            return "Checking every key on the old and the new voters"
                + (_cluster.Answers.Max(answer => answer.Change?.Progress) is { } part && step.Progress is not null
                    ? $": {Math.Floor(part * 100):0} %."
                    : ".");
        var lines = change.Joining.Select(node => Filling(node, status)).OfType<string>().ToArray();
        return lines.Length > 0 ? string.Join(' ', lines) : status.ChangeText() is { } text ? $"{text}." : null;
    }

    private string? Filling(string node, ClusterStatus cluster)
    {
        if (_cluster.Of(node)?.Fill is { Records: > 0, RecordsLeft: > 0 and var left } fill)
            return $"{node} has copied {fill.Records:N0} records ({Shell.Print.Size(fill.Bytes)});"
                + $" about {left:N0} are left"
                + (fill.SecondsLeft is { } seconds ? $", {LiveTable.Duration(seconds)}." : ".");
        var isSilent = cluster.Nodes.Any(seen => seen.Node == node && seen.SilentSeconds is null or > 2);
        return isSilent && _cluster.Of(node) is null
            ? $"{node} does not answer; it will continue where it left off once it is back."
            : null;
    }

    /// <summary>
    /// Waits a limited time for the voters to catch up. Once they have, it is safe to stop the removed nodes, and any
    /// one voter.
    /// </summary>
    private async Task CatchUpAsync(NodeChange change, ClusterStatus end, CancellationToken cancellation)
    {
        bool IsBehind(ClusterStatus node) => end.HasMember(node.Node) && (node.Ready
            ? node.ConfigurationEpoch < end.ConfigurationEpoch || node.Nodes.Any(peer =>
                end.HasMember(peer.Node) && _cluster.Of(peer.Node) is { Ready: true }
                && peer is not ({ State: "self" } or { State: "up", CaughtUp: true }))
            : change.Joining.Contains(node.Node));
        var since = terminal.Time.GetTimestamp();
        while (_cluster.Answers.FirstOrDefault(IsBehind) is { } late)
        {
            if (terminal.Time.GetElapsedTime(since) > CatchUpTimeout)
            {
                if (!json) terminal.Error.WriteLine($"warning: {late.Node} has not caught up yet: see 'kv doctor'.");
                return;
            }
            await _cluster.PollLaterAsync(cancellation);
        }
    }

    /// <summary>
    /// Fails unless the new disks serve. A majority of the new voters ends a change without one that has died, which
    /// leaves the cluster with fewer copies than the user expects.
    /// </summary>
    private async Task DemandNewDisksAsync(NodeChange change, ClusterStatus end, CancellationToken cancellation)
    {
        bool IsSeenAs(string node, params string[] states) => _cluster.Answers.Where(status => status.Ready)
            .SelectMany(status => status.Nodes).Any(seen => seen.Node == node && states.Contains(seen.State));
        var since = terminal.Time.GetTimestamp();
        while (change.Joining.FirstOrDefault(node => !IsSeenAs(node, "self", "up")) is { } missing)
        {
            // Behind a forwarded port, the removed node may be the only one in reach, and it cannot tell.
            if (end.Removed && _cluster.Answers.All(status => status.Removed))
            {
                terminal.Error.WriteLine($"warning: no voter is in reach. Check {missing} with 'kv status' at one.");
                return;
            }
            if (IsSeenAs(missing, "joining"))
            {
                Show(Filling(missing, end) ?? $"{missing} is still being filled.");
                since = terminal.Time.GetTimestamp();
            }
            if (terminal.Time.GetElapsedTime(since) > AbsenceTimeout)
                throw new CliException(
                    ExitCode.NotReady,
                    $"The voters are {Text(end.Voters ?? [])}, but {missing} does not serve, and its disk may be "
                    + $"incomplete. Start {missing}, or if its data folder is new, run 'kv node replace {missing}'. "
                    + "Stop no other voter until then.");
            await _cluster.PollLaterAsync(cancellation);
        }
    }

    private static string Result(NodeChange change, ClusterStatus? before, ClusterStatus end)
    {
        if (change.Replace is { } node) return $"{node} has its vote: its new disk holds everything.";
        var voters = $"{(end.Voters is [_] ? "The only voter is" : "The voters are")} {Text(end.Voters ?? [])}.";
        if (!change.IsCancel) return voters;
        if (before?.Change is not { } canceled) return $"No change is in progress. {voters}";
        return end.Voters?.SequenceEqual(canceled.To) == true && before.Voters?.SequenceEqual(canceled.To) == false
            ? $"The change ended before it could be canceled. {voters}"
            : $"The change was canceled. {voters}";
    }

    /// <param name="nodes">Nodes that have no vote, and will get none.</param>
    private async Task DismissAsync(string[] nodes)
    {
        string[] listed = [.. nodes.Where(node => _cluster.Answers.Any(s => s.Nodes.Any(seen => seen.Node == node)))];
        if (_own is not null) await _own.StopAsync(nodes, isUnused: false);
        else if (listed.Length > 0)
            Report(
                $"You can stop {Text(listed)} now, and take {(listed.Length == 1 ? "it" : "them")} out of the cluster "
                + "file. A node's data folder must be emptied before it is added again.");
    }

    private int Print(string state, ClusterStatus status, string? warning)
    {
        if (json)
            Shell.Print.Json(terminal.Out, writer =>
            {
                writer.WriteString("state", state);
                writer.WriteStartArray("voters");
                foreach (var voter in status.Voters ?? [.. status.Nodes.Select(node => node.Node)])
                    writer.WriteStringValue(voter);
                writer.WriteEndArray();
                if (warning is not null) writer.WriteString("warning", warning);
            });
        return ExitCode.Ok;
    }

    /// <summary>
    /// Prints a progress line. Lines that differ only in their numbers are throttled; others appear immediately.
    /// </summary>
    private void Show(string line)
    {
        static string Words(string text) => string.Concat(text.Where(char.IsLetter));
        if (line == _shown.Line) return;
        if (Words(line) == Words(_shown.Line) && terminal.Time.GetElapsedTime(_shown.At) < Pause) return;
        _shown = (line, terminal.Time.GetTimestamp());
        Report(line);
    }

    private void Report(string line)
    {
        if (!json) terminal.Out.WriteLine(line);
    }
}
