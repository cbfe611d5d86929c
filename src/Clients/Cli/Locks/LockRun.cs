using System.Globalization;

namespace OrleansKv.Cli.Locks;

/// <summary>Acquires a lock, and holds it for as long as a command runs, or until an interrupt.</summary>
internal sealed class LockRun(Terminal terminal, IKeyValueClient client, string name, bool json)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan OrphanInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private ProcessTree? _tree;

    /// <param name="command">The program and its arguments; empty to hold the lock until an interrupt.</param>
    /// <returns>The exit code of the command.</returns>
    public async Task<int> RunAsync(
        LockOptions options, TimeSpan wait, IReadOnlyList<byte[]> command, CancellationToken cancellation)
    {
        await using var lease = await AcquireAsync(options, wait, cancellation);
        if (command.Count > 0) return await RunAsync(lease, options.WindDown, command, cancellation);
        if (json) LockReport.PrintJson(terminal, name, new(options.Value, lease.Token));
        else terminal.Out.WriteLine(lease.Token);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(lease.Lost, cancellation);
        await Task.Delay(Timeout.InfiniteTimeSpan, terminal.Time, ended.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        return lease.Lost.IsCancellationRequested ? throw Lost(lease, "") : ExitCode.Interrupted;
    }

    private async Task<LockLease> AcquireAsync(LockOptions options, TimeSpan wait, CancellationToken cancellation)
    {
        if (terminal.ErrorIsTerminal && !json && wait != TimeSpan.Zero
            && await client.GetLeaderAsync(name, cancellation) is { } holder)
            terminal.Error.WriteLine(Print.Visible($"Waiting for '{name}', which is held by {holder.Value}."));
        if (await client.TryAcquireLockAsync(name, wait, options, cancellation) is { } lease) return lease;
        // If the real cause is an unavailable store, this read throws and reports that instead.
        throw new CliException(
            ExitCode.ConditionFailed,
            await client.GetLeaderAsync(name, cancellation) is { } other
                ? $"The lock '{name}' is held by {other.Value}."
                : $"The lock '{name}' was not acquired: it was held, or others were waiting for it. Try again, or "
                    + "raise --wait.");
    }

    private async Task<int> RunAsync(
        LockLease lease, TimeSpan windDown, IReadOnlyList<byte[]> command, CancellationToken cancellation)
    {
        using var guard = await LockGuard.StartAsync(cancellation);
        using var group = await GroupSignals.StartAsync(ProcessTree.Passed, terminal.Time, cancellation);
        terminal.Interrupts.Divert(ProcessTree.Passed, signal => Forward(signal, group));
        var exit = Start(guard, lease, windDown, command, cancellation).Exit;
        await WaitForExitAsync(exit, guard, lease.Lost);
        var isLost = lease.Lost.IsCancellationRequested;
        if (!isLost && await _tree!.WasInterruptedAsync(await exit))
            isLost = !await WaitForLeftoversAsync(guard, windDown, lease.Lost);
        var ending = isLost ? _tree!.EndAsync(windDown) : null;
        // Stop the guard process without waiting, since it would only send the signal again.
        if (await guard.DismissAsync()) ending ??= _tree!.EndAsync(windDown);
        if (ending is null) return (await exit).Code;
        var survivors = await ending;
        if (survivors.Count == 0) throw Lost(lease, " The command was ended.");
        var ids = string.Join(", ", survivors);
        throw Lost(lease, $" These processes could not be ended, and still run without the lock: {ids}.");
    }

    /// <summary>
    /// Waits until the command exits or the lock is lost. Meanwhile, reports the processes that the guard
    /// could not find after kv has been killed.
    /// </summary>
    private async Task WaitForExitAsync(Task exit, LockGuard guard, CancellationToken lost)
    {
        IReadOnlyList<(int Id, string Began)> guarded = [];
        while (true)
        {
            await exit.WaitAsync(OrphanInterval, terminal.Time, lost)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
            if (exit.IsCompleted || lost.IsCancellationRequested) return;
            var roots = _tree!.Roots();
            if (roots.Count < 2) continue;
            foreach (var (id, began) in roots.Except(guarded)) guard.AddLeftover(id, began);
            guarded = roots;
        }
    }

    /// <summary>
    /// Asks the remaining processes of an interrupted command to stop, and waits for them. They may take any time,
    /// because the lock is still being renewed.
    /// </summary>
    /// <param name="quietTime">How long to wait before printing which processes are still running.</param>
    /// <returns>False if the lock was lost first.</returns>
    private async Task<bool> WaitForLeftoversAsync(LockGuard guard, TimeSpan quietTime, CancellationToken lost)
    {
        var start = terminal.Time.GetTimestamp();
        var hasWarned = false;
        IReadOnlyList<(int Id, string Began)> guarded = [];
        while (_tree!.StopLeftovers() is [_, ..] running)
        {
            if (lost.IsCancellationRequested) return false;
            foreach (var (id, began) in running.Except(guarded)) guard.AddLeftover(id, began);
            guarded = running;
            if (!hasWarned && terminal.Time.GetElapsedTime(start) > quietTime)
            {
                var ids = string.Join(", ", running.Select(process => process.Id));
                Print.Warning(terminal, $"The lock is held until these processes of the command end: {ids}.", json);
                hasWarned = true;
            }
            await Task.Delay(PollInterval, terminal.Time, lost)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        }
        return true;
    }

    private ChildProcess Start(
        LockGuard guard, LockLease lease, TimeSpan windDown, IReadOnlyList<byte[]> command,
        CancellationToken cancellation)
    {
        var variables = new Dictionary<string, string>
        {
            ["KV_LOCK_NAME"] = name,
            ["KV_LOCK_TOKEN"] = lease.Token.ToString(CultureInfo.InvariantCulture),
        };
        var earlier = ProcessTree.AdoptOrphans();
        lock (_gate)
        {
            cancellation.ThrowIfCancellationRequested();
            if (lease.Lost.IsCancellationRequested) throw Lost(lease, " The command was not started.");
            var process = guard.Run(() => ChildProcess.Start(command, variables), lease, windDown);
            _tree = new(process.Id, terminal.Time, earlier);
            return process;
        }
    }

    /// <summary>
    /// Forwards a signal to the command. The lock stays held until the command exits, however it handles the signal.
    /// </summary>
    /// <returns>False if there is no command yet.</returns>
    private bool Forward(int signal, GroupSignals? group)
    {
        lock (_gate)
        {
            _tree?.Forward(signal, group);
            return _tree is not null;
        }
    }

    private CliException Lost(LockLease lease, string consequence)
    {
        var cause = lease switch
        {
            { WasRemoved: true } => "its key was deleted or replaced.",
            { Refusal: { } refusal } => $"its renewal was refused. {refusal}",
            { Failure: { } failure } => $"it was not renewed in time. {failure}",
            _ => "it was not renewed in time.",
        };
        return new(ExitCode.LockLost, $"The lock '{name}' was lost: {cause}{consequence}");
    }
}
