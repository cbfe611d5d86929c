using System.Globalization;
using System.Text;
using Microsoft.Extensions.Hosting;
using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Wire.RespReply;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// Emulates Redis Sentinel. It names a serving node as the primary, and announces a switch away from any node that
/// stops serving, since a subscriber may have got that address from another Sentinel. Sentinels need not agree, because
/// every node takes writes.
/// </summary>
/// <remarks>
/// It prefers to name a node other than itself. Some clients listen to only one Sentinel, and a frozen node announces
/// nothing, so a client's Sentinel should not also be its primary.
/// </remarks>
internal sealed class Sentinel : BackgroundService
{
    private const string Question = "serving";
    private const string Switched = "+switch-master";
    private const string Down = "+sdown";
    private const string Joined = "+sentinel";

    /// <summary>
    /// The accepted service names. They are fixed, because some clients look theirs up in SENTINEL MASTERS. The second
    /// is the one in Redis' examples.
    /// </summary>
    private static readonly string[] Names = ["orleanskv", "mymaster"];

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    public static readonly RedisCommand[] Commands =
        [RedisCommand.Alone("sentinel", -2, Role.Read, call => call.Node.Sentinel.AnswerAsync(call))];

    private readonly PeerPorts _peers;
    private readonly ChannelHub _channels;
    private readonly IClusterView _view;
    private readonly RedisHosting _hosting;
    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly HashSet<string> _seen = [];
    private Port[] _serving = [];
    private Task<Port[]>? _looking;
    private volatile Port? _named;

    public Sentinel(PeerPorts peers, ChannelHub channels, IClusterView view, RedisHosting hosting, StoreEngine engine)
    {
        (_peers, _channels, _view, _hosting, _time) = (peers, channels, view, hosting, engine.Time);
        peers.Answer(Question, _ => Task.FromResult(Own()));
        peers.Listen();
        channels.Subscribed += topic =>
        {
            // Start monitoring on a subscription too: after this node restarts, a client may subscribe again without a
            // query.
            if (Announces(topic.Name) || topic.Name == "[-+]sdown") _asked.TrySetResult();
        };
    }

    public static bool Announces(string channel) => channel is Switched or Down or Joined;

    /// <summary>
    /// Whether any token may subscribe to a topic. True for the failover channels that client libraries subscribe to
    /// automatically.
    /// </summary>
    public static bool IsForEveryone(string topic) =>
        topic is ['+' or '-', ..] or ['[', '-', '+', ']', ..] or "switch-master" or "__Booksleeve_MasterChanged";

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await _asked.Task.WaitAsync(stoppingToken);
        while (true)
        {
            if (_channels.HasSubscribers) await LookAsync();
            await Task.Delay(Interval, _time, stoppingToken);
        }
    }

    private static RespReply Describe(string name, Port port, string flags, int others) => Of(
        RespType.Map, new[]
        {
            "name", name, "ip", port.Host, "port", port.Number, "runid", port.Node, "flags", flags,
            "role-reported", flags, "num-slaves", "0", "num-other-sentinels", $"{others}", "quorum", "1",
        }.Select(text => Bulk(text)));

    private async ValueTask<RespReply> AnswerAsync(RedisCall call)
    {
        // StackExchange.Redis probes every server with SENTINEL, and stores no data on one that answers. When it really
        // wants a Sentinel, it sends neither CLIENT nor CONFIG first, and expects INFO to confirm the mode.
        if (call.Session.Library == "SE.Redis") throw new CommandException("ERR unknown command 'SENTINEL'");
        var kind = call.Word(1);
        if (kind == "MASTERS") call.Session.IsOfSentinel ??= true;
        if (kind is not ("MASTERS" or "MASTER" or "GET-MASTER-ADDR-BY-NAME" or "SENTINELS" or "REPLICAS" or "SLAVES"))
            throw ConnectionCommands.NoSubcommand(call);
        if (call.Count != (kind == "MASTERS" ? 2 : 3)) throw ConnectionCommands.SubcommandArity(call);
        if (call.Count == 3 && !Names.Contains(call.Text(2)))
            throw new CommandException($"ERR No such master with that name: use '{Names[0]}'");
        _asked.TrySetResult();
        var others = await LookAsync();
        if (kind is "REPLICAS" or "SLAVES") return RespReply.Array();
        if (kind == "SENTINELS") return RespReply.Array(others.Select(one => Describe(one.Node, one, "sentinel", 0)));
        if (_named is not { Serves: true } named)
            throw CommandException.NotDone("This node knows of no node that is ready: try again, or ask another node.");
        return kind switch
        {
            "MASTERS" => RespReply.Array(Names.Select(name => Describe(name, named, "master", others.Length))),
            "MASTER" => Describe(call.Text(2), named, "master", others.Length),
            _ => RespReply.Array(Bulk(named.Host), Bulk(named.Number)),
        };
    }

    private string[] Own() => _hosting.Address is { } own
        ? [own.Host, own.Port.ToString(CultureInfo.InvariantCulture), _view.IsReady ? "1" : "0"]
        : [];

    /// <summary>Polls the nodes, and updates the choice of primary. Concurrent callers share one poll.</summary>
    /// <returns>The other nodes that answered.</returns>
    private Task<Port[]> LookAsync()
    {
        lock (_gate) return _looking is { IsCompleted: false } running ? running : _looking = Task.Run(ChooseAsync);
    }

    private async Task<Port[]> ChooseAsync()
    {
        var (answers, self) = (await _peers.AskAsync(Question), _view.Status.Node);
        answers[self] = Own();
        // Start with the node after this one, and put this one last, so that clients are spread over the nodes.
        Port[] ports = [.. answers.Where(answer => answer.Value.Length >= 3)
            .Select(answer => new Port(answer.Key, answer.Value[0], answer.Value[1], answer.Value[2] == "1"))
            .OrderBy(port => string.CompareOrdinal(port.Node, self) <= 0)
            .ThenBy(port => port.Node, StringComparer.Ordinal)];
        var before = _named is { } last ? last with { Serves = true } : null;
        var next = ports.Contains(before) && before!.Node != self ? before : ports.FirstOrDefault(port => port.Serves);
        _named = next ?? (before is null ? null : before with { Serves = false });
        if (next is not null) await AnnounceChangesAsync(ports, before, next);
        return [.. ports.Where(port => port.Node != self)];
    }

    private async Task AnnounceChangesAsync(Port[] ports, Port? before, Port next)
    {
        Port[] left = [.. _serving.Where(port => port != next && (port == before || !ports.Contains(port)))];
        Port[] joined = [.. ports.Where(port => _seen.Add(port.Node) && before is not null)];
        _serving = [.. ports.Where(port => port.Serves)];
        foreach (var name in Names)
        {
            foreach (var port in left)
            {
                await AnnounceAsync(Down, $"master {name} {port.Address}");
                await AnnounceAsync(Switched, $"{name} {port.Address} {next.Address}");
            }
            foreach (var port in joined)
                await AnnounceAsync(Joined, $"sentinel {port.Node} {port.Address} @ {name} {next.Address}");
        }
    }

    private Task<int> AnnounceAsync(string channel, string message) =>
        _channels.DeliverAsync(new(channel, TopicKind.Channel), Encoding.UTF8.GetBytes(message), isForEveryone: true);

    private sealed record Port(string Node, string Host, string Number, bool Serves)
    {
        public string Address => $"{Host} {Number}";
    }
}
