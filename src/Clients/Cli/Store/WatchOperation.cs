using System.Text.Json;
using System.Text.Unicode;
using OrleansKv.Cli.Http;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Store;

/// <summary>
/// Runs WATCH, which prints changes until it is interrupted or has shown the requested number. If a server is lost, the
/// watch resumes at another one after the last event shown.
/// </summary>
internal sealed class WatchOperation(Terminal terminal, StoreClient client, bool json)
{
    /// <summary>How long to wait for the first server; once accepted, a watch is resumed without a limit.</summary>
    private static readonly TimeSpan FirstTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// The timeouts of a watch. A node that misses two heartbeats, which come every 10 s, is considered hung.
    /// </summary>
    private static readonly WatchTiming Timing =
        new(TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(25), new RetryPolicy());

    private readonly WatchPrinter _printer = new(terminal, json);
    private readonly WatchOutage _outage = new();
    private readonly Dictionary<string, string> _reasons = [];
    private readonly long _begin = terminal.Time.GetTimestamp();
    private bool _everOpened;
    private bool _reportedLoss;
    private Server? _last;

    public async Task RunAsync(
        StoreCommand.Watch command, ServerChoice servers, CancellationToken cancellation)
    {
        var options = new WatchOptions
        {
            Values = command.Values,
            Snapshot = command.Snapshot,
            History = command.WithHistory,
            SkipRenewals = command.SkipRenewals,
        };
        if (options.ToQuery(command.Prefix).Problem is { } conflict) throw CliException.Usage(conflict);
        if (Prefix.Advice(command.Prefix) is not null)
            _printer.Note(
                $"keys that begin with '{Print.Visible(command.Prefix)}': only a * at the end is a pattern");
        var access = client.Access with { Warn = problem => Print.Warning(terminal, problem, json) };
        using var attempts = new Attempts(terminal.Time, access: access);
        var next = (await client.RankAsync(servers, cancellation))[0];
        var route = new WatchRoute(client.Probes, () => client.ServersOf(servers), terminal.Time);
        var loop = new WatchLoop(
            attempts, Timing, terminal.Time, terminal.Random, () => next, left => next = After(left, servers),
            command.Prefix, options, route);
        await foreach (var step in loop.RunAsync(cancellation))
        {
            if (step is WatchStep.Opened && client.More is { } more) await more.AnsweredAsync();
            if (step is WatchStep.Event e) _printer.Show(e);
            else Show(step, servers);
            if (_printer.Changes >= command.Count) return;
        }
    }

    private Server After(Server left, ServerChoice servers)
    {
        client.More?.Failed(left);
        var all = client.ServersOf(servers).ToList();
        return all[(all.IndexOf(left) + 1) % all.Count];
    }

    private void Show(WatchStep step, ServerChoice servers)
    {
        if (_outage.Note(step) is { } reasons && _everOpened)
            Print.Warning(terminal, $"The watch cannot reconnect, and keeps trying ({reasons}).", json);
        switch (step)
        {
            case WatchStep.Opened(var server):
                if (_reportedLoss || (_last is not null && _last != server))
                    _printer.Note($"watching at {server.Name}");
                (_everOpened, _reportedLoss, _last) = (true, false, server);
                _reasons.Clear();
                break;
            case WatchStep.Restarted:
                _printer.Note(
                    "the watch cannot resume from its last position, and starts over: everything that exists follows");
                break;
            case WatchStep.Left(var server, var reason):
                _printer.Note($"leaving {server.Name}: {reason}");
                break;
            case WatchStep.Rejected(var reply):
                throw CliException.Usage(ProblemText.Describe(reply));
            case WatchStep.Unsupported:
                throw CliException.Usage(HistoryJson.Unsupported);
            case WatchStep.Lost(var server, var reason, _):
                ReportLost(server, reason.TrimEnd('.'), servers);
                break;
        }
    }

    private void ReportLost(Server server, string reason, ServerChoice servers)
    {
        _reasons[server.Name] = reason;
        if (_everOpened && !_reportedLoss)
        {
            _printer.Note($"the connection to {server.Name} is lost ({NodeMessage.WithoutName(server.Name, reason)})");
            _reportedLoss = true;
        }
        var triedAll = _reasons.Count >= client.ServersOf(servers).Count;
        if (_everOpened || !triedAll || terminal.Time.GetElapsedTime(_begin) <= FirstTimeout) return;
        var reasons = string.Join("; ", _reasons.Select(r => NodeMessage.WithName(r.Key, r.Value)));
        throw new CliException(ExitCode.Unavailable, $"No server accepted the watch ({reasons}).");
    }
}

/// <summary>Prints events, one per line: as text, or as JSON.</summary>
internal sealed class WatchPrinter(Terminal terminal, bool json)
{
    private const int Grey = 90;

    /// <summary>Changes shown so far; other events are about the watch itself.</summary>
    public int Changes { get; private set; }

    public void Show(WatchStep.Event e)
    {
        if (e.Kind is "put" or "delete" or "expire" or "clear") Changes++;
        if (json) PrintJson(e);
        else if (Line(e) is { } line) terminal.Out.WriteLine(line);
        else if (e.Kind == "ready") Note("watching; Ctrl-C ends it");
    }

    /// <summary>Prints a note about the state of the watch, on standard error because it is not an event.</summary>
    public void Note(string text)
    {
        if (json) return;
        terminal.Error.WriteLine(terminal.Paint($"({Print.Visible(text)})", Grey, error: true));
    }

    private string? Line(WatchStep.Event e) => e.Kind switch
    {
        "put" => $"put {Key(e)}{ValueOf(e)}  {Revision(e)}",
        "delete" => $"delete {Key(e)}  {Revision(e)}",
        "expire" => $"expire {Key(e)}  {Revision(e)}",
        "gap" => $"gap {Key(e)}: changes up to revision {e.Data.GetProperty("revision")} are missing. "
            + Print.Visible(ValueJson.Text(e.Data, "reason") ?? ""),
        "clear" => "clear: every key is deleted",
        "resync" => Dim(
            $"(some changes were missed; everything that exists follows: {ValueJson.Text(e.Data, "reason")})"),
        "synced" => Dim("(that was everything; changes follow)"),
        _ => null,
    };

    private string Dim(string text) => terminal.Paint(text, Grey);

    private string Revision(WatchStep.Event e) => Dim($"(revision {e.Data.GetProperty("revision")})");

    private static string Key(WatchStep.Event e) =>
        Print.Visible(ValueJson.Text(e.Data, "key") ?? "");

    // Of binary values only the length is shown.
    private string ValueOf(WatchStep.Event e)
    {
        if (ValueJson.Read(e.Data) is not { } value) return "";
        return Utf8.IsValid(value.Bytes.Span)
            ? $" = {Print.Value(value)}"
            : $" = {value.Bytes.Length} bytes{BinaryMark.For(terminal, Key(e), value, "as its length")}";
    }

    private void PrintJson(WatchStep.Event e)
    {
        var data = Print.OneLine(e.Data.GetRawText()).Trim();
        var members = e.Data.ValueKind == JsonValueKind.Object ? data[1..^1].Trim() : "";
        terminal.Out.WriteLine($"{{\"event\":\"{e.Kind}\"{(members.Length > 0 ? "," : "")}{members}}}");
    }
}
