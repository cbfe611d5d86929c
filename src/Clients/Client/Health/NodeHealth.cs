using System.Collections.Concurrent;

namespace OrleansKv.Client;

/// <summary>
/// Finds the nodes that hang, for every transport. A node is <i>silent</i> if it leaves a probe unanswered long after
/// another node has answered one.
/// </summary>
/// <remarks>
/// A node that has lately answered anything is not suspected, so a busy client sends no probes. Nodes are probed in
/// parallel, so any number that hang cost a single wait. If none answers, none is silent: the client itself may be cut
/// off. The slower the answers, the rarer the probes and the longer the patience, so lateness creates no work.
/// </remarks>
/// <param name="probe">Probes one node within a time limit of its own. It does not throw.</param>
/// <param name="maxLag">How long a probe may stay unanswered after another node has quickly answered.</param>
internal sealed class NodeHealth<TNode>(Func<TNode, Task<ProbeResult>> probe, TimeSpan maxLag, TimeProvider time)
    where TNode : notnull
{
    /// <summary>The most nodes to track before all are forgotten. In containers, addresses keep changing.</summary>
    private const int MaxNodes = 256;

    /// <summary>For how long an answer shows that its node is running.</summary>
    private static readonly TimeSpan Lately = TimeSpan.FromMilliseconds(180);

    /// <summary>How long a node is probed alone before the others are probed as well.</summary>
    private static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(180);

    /// <summary>The shortest pause between two probes of a node, however many calls wait for it.</summary>
    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(500);

    /// <summary>The lock for changes of the states.</summary>
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<TNode, State> _states = new();

    /// <summary>Records that a node has answered a call.</summary>
    public void Heard(TNode node)
    {
        var state = StateOf(node);
        state.HeardAt = time.GetTimestamp();
        if (state.Silence is null) return;
        lock (_gate) state.Silence = null;
    }

    public bool WasHeardLately(TNode node) => StateOf(node).HeardAt is not 0 and var at && AgeOf(at) < Lately;

    public bool IsSilent(TNode node) =>
        StateOf(node).Silence is { OvertakenAt: { } at } silence && AgeOf(at) >= silence.MaxLag;

    /// <summary>Whether another node has answered while this node's probe is unanswered.</summary>
    public bool IsOvertaken(TNode node) => StateOf(node).Silence?.OvertakenAt is not null;

    /// <returns>The result of the node's last probe, and its age; null before the first.</returns>
    public (ProbeResult Result, TimeSpan Age)? LastProbeOf(TNode node) =>
        StateOf(node).Last is { } last ? (last.Result, AgeOf(last.EndedAt)) : null;

    /// <summary>Probes a node, and all others once its answer is late. Called repeatedly while a call waits.</summary>
    /// <param name="overdue">For how long the call has been overdue. A long wait makes the probes rarer.</param>
    /// <returns>Whether the answer is late.</returns>
    public bool Compare(TNode node, IEnumerable<TNode> all, TimeSpan overdue = default)
    {
        _ = ProbeAsync(node, overdue / 2);
        if (StateOf(node).Silence is not { } silence || AgeOf(silence.Since) < HeadStart) return false;
        foreach (var other in all) _ = ProbeAsync(other, overdue / 2);
        return true;
    }

    /// <summary>Starts a probe, unless one is running or has ended within the pause.</summary>
    /// <returns>The running probe, or the last one.</returns>
    public Task<ProbeResult> ProbeAsync(TNode node, TimeSpan pause = default)
    {
        var state = StateOf(node);
        lock (_gate)
        {
            if (!state.IsProbing && state.Last is { } ended && IsRecent(ended)) return state.Probe!;
            var start = time.GetTimestamp();
            state.Silence ??= new(start);
            if (state.IsProbing) return state.Probe!;
            state.IsProbing = true;
            using (ExecutionContext.SuppressFlow()) return state.Probe = Task.Run(() => RunAsync(node, state, start));
        }

        bool IsRecent(EndedProbe last) => AgeOf(last.EndedAt) is var age
            && (age < MinPause || age < pause || (last.Result == ProbeResult.Serves && age < last.Took));
    }

    /// <summary>Returns true as soon as one of the nodes serves, without waiting for silent ones.</summary>
    public async Task<bool> AnyServesAsync(IEnumerable<TNode> nodes)
    {
        await foreach (var result in Task.WhenEach(nodes.Select(node => ProbeAsync(node))).ConfigureAwait(false))
            if (await result.ConfigureAwait(false) == ProbeResult.Serves)
                return true;
        return false;
    }

    /// <summary>Leaves out the nodes that have never reacted to a probe, once another node has served.</summary>
    /// <returns>The remaining nodes; all of them if none has served.</returns>
    public async Task<TNode[]> ScreenAsync(TNode[] nodes)
    {
        var isStart = !nodes.Any(node => StateOf(node).Reaction == ProbeResult.Serves);
        var probes = Task.WhenAll(nodes.Where(node => StateOf(node).Reaction is null).Select(node => ProbeAsync(node)));
        if (isStart && !await AnyServesAsync(nodes).ConfigureAwait(false)) return nodes;
        await probes.WaitAtMostAsync(maxLag, time, CancellationToken.None).ConfigureAwait(false);
        // A node that refuses would fail an attempt to start. Later it costs nothing, and it may come back.
        return [.. nodes.Where(node => StateOf(node).Reaction is { } got && (got == ProbeResult.Serves || !isStart))];
    }

    private async Task<ProbeResult> RunAsync(TNode node, State state, long start)
    {
        var result = await probe(node).ConfigureAwait(false);
        var ended = new EndedProbe(result, time.GetTimestamp(), AgeOf(start));
        lock (_gate)
        {
            state.Last = ended;
            state.IsProbing = false;
            if (result == ProbeResult.Silent) return result;
            state.Reaction = result;
            state.Silence = null;
            if (result != ProbeResult.Serves) return result;
            var lag = 2 * ended.Took > maxLag ? 2 * ended.Took : maxLag;
            // A node whose probe has timed out may be back as well, as after a pause of all nodes. A probe that has
            // failed quickly has found no route to its node.
            foreach (var (_, other) in _states)
                if ((other.IsProbing || other.Last?.Took < maxLag) && other.Silence is { OvertakenAt: null } silence)
                    other.Silence = silence with { OvertakenAt = ended.EndedAt, MaxLag = lag };
        }
        return result;
    }

    private TimeSpan AgeOf(long timestamp) => time.GetElapsedTime(timestamp);

    private State StateOf(TNode node)
    {
        if (_states.TryGetValue(node, out var state)) return state;
        if (_states.Count >= MaxNodes) _states.Clear();
        return _states.GetOrAdd(node, new State());
    }

    private sealed record EndedProbe(ProbeResult Result, long EndedAt, TimeSpan Took);

    /// <summary>A time in which a node has answered neither its probes nor a call.</summary>
    /// <param name="OvertakenAt">When another node first answered a probe in that time; null if none has.</param>
    /// <param name="MaxLag">How long after that the node counts as silent.</param>
    private sealed record Silence(long Since, long? OvertakenAt = null, TimeSpan MaxLag = default);

    private sealed class State
    {
        /// <summary>When the node last answered a call; 0 if it never has.</summary>
        public long HeardAt { get; set; }

        public Task<ProbeResult>? Probe { get; set; }

        public bool IsProbing { get; set; }

        public EndedProbe? Last { get; set; }

        /// <summary>The result of the last probe that got any reaction.</summary>
        public ProbeResult? Reaction { get; set; }

        public Silence? Silence { get; set; }
    }
}

internal enum ProbeResult
{
    Serves,

    /// <summary>The node does not serve, but keeps no call waiting: nothing listens, or it is not ready.</summary>
    Refuses,

    /// <summary>The process hangs, or its machine is gone.</summary>
    Silent,
}
