using Microsoft.Extensions.Logging;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>
/// Sends the HTTP client's requests, and decides which node to try first. A change goes to its key's owner, if known,
/// and a transaction to the owner of its routing key. Other requests start at a random node, and stay there until they
/// have to fail over.
/// </summary>
internal sealed class NodePool : IDisposable
{
    private const string Transport = "http";

    private readonly Sender _sender;
    private readonly Server[] _given;
    private readonly string? _application;
    private readonly bool _prefersOwner;
    private readonly Func<IReadOnlyList<Server>> _later;
    private readonly Func<Server, bool>? _isLost;
    private readonly Lock _gate = new();

    /// <summary>Discovers the cluster's nodes. Null if the client uses only the configured addresses.</summary>
    private readonly NodeDirectory? _directory;

    /// <summary>
    /// Detects slow and silent servers. Null if the user's own HTTP handler should get no background requests.
    /// </summary>
    private readonly ServerProbes? _probes;

    /// <summary>The node that calls have passed over because it was slow, until an attempt fails there.</summary>
    private volatile Server? _passedOver;

    private volatile bool _hasStarted;
    private volatile Server[] _servers;
    private volatile TaskCompletionSource _found = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public NodePool(OrleansKvHttpOptions options, ILogger logger, TimeProvider time, Random random)
    {
        (Options, Time, Random, Logger) = (options, time, random, logger);
        _given = [.. options.Nodes.Select(n => Server.FromAddress(n)!)];
        random.Shuffle(_given);
        (_servers, _later) = (_given, () => _servers);
        var access = options.Access ?? new(options.CaFile, options.Token)
        {
            Application = options.Application,
            TokenFile = options.TokenFile is { } file ? new(file) : null,
            Warn = logger.CredentialProblem,
        };
        (_application, _prefersOwner) = (access.Application, options.PreferOwner);
        var attempts = new Attempts(time, options.CreateHandler?.Invoke(), access) { PinsData = true };
        if (options.LearnNodes || options.CreateHandler is null)
            _probes = new(attempts) { IsGivenStatuses = options.LearnNodes };
        _sender = new(
            new(options.Retry, time, random)
            {
                Transport = Transport,
                WhileBusy = options.WhileBusy,
                Answered = NoteAnswer,
                Failed = NoteFailure,
                Found = () => _found.Task,
                Health = _probes is null ? null : _probes.HealthOf,
            },
            attempts, _probes);
        if (!options.LearnNodes) return;
        _directory = new(Attempts, _given, Update);
        _isLost = _directory.IsLost;
        if (options.Recalled is { } saved) _directory.Recall(saved);
    }

    public OrleansKvHttpOptions Options { get; }

    public TimeProvider Time { get; }

    public Random Random { get; }

    public ILogger Logger { get; }

    public Attempts Attempts => _sender.Attempts;

    /// <summary>The node to try first.</summary>
    public Server Current => _servers[0];

    public KnownNodes View => _directory?.View ?? KnownNodes.Empty;

    public WatchRoute? NewWatchRoute() => _probes is null ? null : new(_probes, _later, Time);

    /// <param name="routingKey">The key whose owner is tried first.</param>
    public async Task<RetryResult<KvReply>> SendAsync(
        string name, KvRequest request, TimeSpan? deadline, CancellationToken cancellation, Key? routingKey = null)
    {
        var sending = _hasStarted
            ? _sender.SendAsync(name, OrderFor(routingKey), request, deadline, cancellation, _later, _isLost)
            : SendFirstAsync(name, request, deadline, cancellation);
        var ended = await sending.ConfigureAwait(false);
        if (ended is RetryResult<KvReply>.Unknown(var reason)) Logger.OutcomeUnknown(name, reason);
        if (ended is not RetryResult<KvReply>.Answered({ Succeeded: true, IsLast: true } reply, _)) return ended;
        // The node closed the connection, so it may be stopping. Switch nodes now, because a change that is interrupted
        // by the shutdown would have an unknown outcome.
        _directory?.Failed(reply.Server);
        Leave(reply.Server);
        return ended;
    }

    /// <summary>
    /// Tries another node first from now on, unless another operation has already moved on. Whether that node answers
    /// is not known yet.
    /// </summary>
    public void Leave(Server server)
    {
        lock (_gate)
            if (_servers is [var first, var next, ..] && first == server)
                MoveTo(next);
    }

    /// <summary>Starts discovering the other nodes, if that is enabled. Called whenever a node has answered.</summary>
    public void Follow()
    {
        if (_directory?.Start(Attempts.FirstRoundTrip) == true) _directory.Poll();
    }

    public void NoteFailure(string operation, Server server, string reason, FailureCause cause = FailureCause.Other)
    {
        ClientTelemetry.Failed(operation, Transport);
        Logger.AttemptFailed(operation, server.Name, reason);
        if (cause == FailureCause.Overloaded) return;
        if (server == _passedOver) _passedOver = null;
        _directory?.Failed(server);
    }

    public void Dispose()
    {
        _directory?.Dispose();
        _sender.Dispose();
    }

    private Task<RetryResult<KvReply>> SendFirstAsync(
        string name, KvRequest request, TimeSpan? deadline, CancellationToken cancellation)
    {
        _hasStarted = true;
        // Passing on the time that is left would replace the longer deadline for a busy store.
        var waitsWhileBusy = deadline is null && Options.WhileBusy is not null;
        return StartTurns.OfProcess.RunAsync(
            left => _sender.SendAsync(
                name, _servers, request, waitsWhileBusy ? null : left, cancellation, _later, _isLost),
            deadline ?? Options.Retry.Deadline, cancellation);
    }

    private Server[] OrderFor(Key? routingKey)
    {
        var servers = _servers;
        if (routingKey is not { } key || !_prefersOwner || View is not { Ready.Count: > 0 } view) return servers;
        if (_application is not null && !Applications.Fits(key)) return servers;
        var owner = view.OwnerOf(_application is null ? key : Applications.Stored(_application, key));
        return owner is null || owner == servers[0] ? servers : [owner, .. servers.Where(other => other != owner)];
    }

    private void NoteAnswer(IReadOnlyList<Server> asked, Server answered)
    {
        Follow();
        var before = Current;
        if (answered == before || answered == asked[0]) return;

        // A slow node keeps its place, so that the client returns when it has recovered. That is remembered, because
        // the calls that have passed it over may be answered only after its recovery.
        if (_probes?.WhySlow(before) is not null) _passedOver = before;
        if (before == _passedOver) return;
        Logger.FailedOver(answered.Name, before.Name);
        lock (_gate) MoveTo(answered);
    }

    /// <summary>
    /// Rotates the list so that this server is first. Each client keeps its own random order, so a lost node's load is
    /// spread over the others.
    /// </summary>
    private void MoveTo(Server server)
    {
        var at = Array.IndexOf(_servers, server);
        if (at > 0) _servers = [.. _servers[at..], .. _servers[..at]];
    }

    /// <summary>
    /// Merges discovered nodes into the server list. The current node stays first while it is in service, and
    /// configured addresses are never dropped.
    /// </summary>
    private void Update(KnownNodes view)
    {
        if (view is { Source: { } source, Status: { } status }) _probes?.Note(source, StatusDigest.Of(status));
        Server[] before, learned = [.. view.Known.Except(_given)];
        lock (_gate)
        {
            before = _servers;
            Server[] added = [.. learned.Except(before)];
            Random.Shuffle(added);
            Server[] all = [.. before.Where(s => _given.Contains(s) || learned.Contains(s)), .. added];
            // Without a ready node, the given addresses are those of a balancer, or all nodes are down.
            _servers = view.Ready.Count == 0 ? all : [.. all.OrderBy(view.IsOutOfService)];
            if (added.Length > 0)
                Interlocked.Exchange(ref _found, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
        }
        if (!learned.ToHashSet().SetEquals(before.Except(_given)))
            Logger.NodesLearned(string.Join(", ", _given.Concat(learned)));
    }
}
