using System.Text.Json;
using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Editing;
using OrleansKv.Cli.Http;
using OrleansKv.Cli.Local;
using OrleansKv.Cli.Store;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Prompt;

/// <summary>
/// The interactive prompt that 'kv' opens without a command. If the input is a pipe, it runs the lines as a script.
/// </summary>
internal sealed class PromptSession(
    Terminal terminal, Home home, StoreClient client, ServerChoice choice, bool json)
{
    private const int Grey = 90;

    private ServerChoice _servers = choice;
    private string? _next;
    private long _linesRead;
    private long _firstLine;
    private bool _misused;
    private bool _timing;
    private int _worst;

    /// <summary>The terminal for running commands. In a script, its errors and warnings name the line.</summary>
    private Terminal Numbered =>
        field ??= terminal.InputIsTerminal ? terminal : terminal with { ScriptLine = () => _firstLine };

    private StoreCommandRunner Runner =>
        field ??= new(client, Numbered, json, isPrompt: true) { Pages = terminal.HasScreen && !json };

    private string Names =>
        string.Join(", ", _servers.Servers.Select(s => s.Name).Order(StringComparer.Ordinal));

    /// <returns>The exit code: that of the first failure in a script, and 0 on a terminal.</returns>
    public async Task<int> RunAsync(bool asks, CancellationToken cancellation)
    {
        if (terminal.Interactive) await ChooseAsync(asks, cancellation);
        using var keys = new KeyPrefixes(terminal.Time, client.Access);
        var editor = terminal.HasScreen ? NewEditor(keys) : null;
        var isEmpty = true;
        while (true)
        {
            try
            {
                if (await ReadAsync(editor, cancellation) is not { } text) break;
                cancellation.ThrowIfCancellationRequested();
                isEmpty = false;
                if (await CarryOutAllAsync(text)) break;
            }
            catch (CliException e)
            {
                // A line that cannot be decoded is rejected like one that cannot be parsed.
                Print.Error(terminal, e, json);
                Note(e.Code);
            }
        }
        if (!terminal.InputIsTerminal && isEmpty && _worst == ExitCode.Ok)
            throw CliException.Usage("Standard input is empty, so there is no script to run. See 'kv --help'.");
        return terminal.Interactive ? ExitCode.Ok : _worst;
    }

    private async Task<string?> ReadAsync(LineEditor? editor, CancellationToken cancellation)
    {
        var prompt = $"{_servers.Servers[0].Name}> ";
        if (editor is null) return await ReadScriptAsync(prompt, cancellation);
        var text = await editor.ReadAsync(prompt, cancellation);
        return text?.Contains('\uFFFD') == true
            ? throw CliException.Usage(
                "Nothing was done: the line contains U+FFFD, which terminals put in place of bytes that are not "
                + "UTF-8. If you mean the character itself, write \\ufffd in double quotes.")
            : text;
    }

    /// <summary>Reads the next command of a script, which spans several lines if its JSON does.</summary>
    private async Task<string?> ReadScriptAsync(string prompt, CancellationToken cancellation)
    {
        var first = _next ?? await ReadLineAsync(prompt, cancellation);
        (_next, _firstLine) = (null, _linesRead);
        if (first is null) return null;
        var statement = new PromptStatement(first, quotes: false);
        while (statement.IsOpen)
        {
            if (await ReadLineAsync("... ", cancellation) is not { } line) break;
            // A line that does not continue the JSON is the next command: every line of a script is executed.
            if (!statement.TryAdd(line)) _next = line;
        }
        return statement.IsCut
            ? throw CliException.InLine(
                _firstLine, $"The command that begins in line {_firstLine} {ByteLines.TooLong()}.")
            : statement.Text;
    }

    private Task<string?> ReadLineAsync(string prompt, CancellationToken cancellation)
    {
        _linesRead++;
        return terminal.ReadLineAsync(prompt, cancellation);
    }

    /// <summary>
    /// Runs the entered text, which may be several pasted commands. It stops at the first usage error.
    /// </summary>
    /// <returns>True if the session should end.</returns>
    private async Task<bool> CarryOutAllAsync(string text)
    {
        var statements = terminal.HasScreen ? [.. PromptStatement.Split(text).Select(s => s.Text)] : new[] { text };
        for (var i = 0; i < statements.Length; i++)
        {
            _misused = false;
            if (await ExecuteAsync(statements[i])) return true;
            if (!_misused || i == statements.Length - 1) continue;
            terminal.Error.WriteLine("The lines after it were not executed.");
            break;
        }
        return false;
    }

    private async Task ChooseAsync(bool asks, CancellationToken cancellation)
    {
        using var nodes = new NodeClient(terminal.Time, client.Access);
        if (asks && _servers.Servers.Count > 1)
        {
            var answers = await Task.WhenAll(
                _servers.Servers.Select(s => nodes.AnswerAsync(s, cancellation)));
            var known = _servers.Servers.Zip(answers, (s, a) => $"{s.Name} ({a.Word})");
            var first = Array.FindIndex(answers, a => a.Status is not null);
            var question = $"Server: {string.Join(", ", known)}";
            await AskForServerAsync(
                question, _servers.Servers[Math.Max(0, first)].Name, cancellation);
        }
        var tab = terminal.HasScreen ? ", Tab completes" : "";
        terminal.Out.WriteLine($"HELP lists the commands{tab}; EXIT or Ctrl-D leaves.");
    }

    private async Task AskForServerAsync(string question, string byDefault, CancellationToken cancellation)
    {
        while (!TryUse(await terminal.AskAsync(question, byDefault, cancellation)))
            terminal.Error.WriteLine($"The servers are {Names}.");
    }

    private LineEditor NewEditor(KeyPrefixes keys)
    {
        var completer = new Completer(
            async (prefix, cancellation) => await keys.FindAsync(
                prefix, _servers with { Servers = await client.RankAsync(_servers, cancellation) }, cancellation),
            () => [.. _servers.Servers.Select(s => s.Name).Order(StringComparer.Ordinal)]);
        return new(terminal, terminal.Keyboard, new(History.PathOf(terminal)), completer);
    }

    /// <returns>True if the session should end.</returns>
    private async Task<bool> ExecuteAsync(string text)
    {
        var scope = terminal.Interrupts.Begin();
        Line line = new Line.Nothing();
        var begin = terminal.Time.GetTimestamp();
        try
        {
            line = new LineParser(path => Content.Guess(FileValue.Read(path))).Parse(text);
            if (line is Line.Exit) return true;
            await ExecuteAsync(line, scope.Token);
            // GETDEL completes despite an interrupt, but the script ends.
            if (!terminal.Interactive) scope.Token.ThrowIfCancellationRequested();
        }
        catch (CliException e)
        {
            Print.Error(Numbered, e, json);
            _misused = e.Code == ExitCode.Usage;
            Note(e.Code);
        }
        catch (OperationCanceledException)
        {
            ReportCancellation(line);
            Note(ExitCode.Interrupted);
            return !terminal.Interactive;
        }
        finally
        {
            terminal.Interrupts.End(scope);
        }
        if (_timing && line is Line.Store) Timing(begin);
        return false;
    }

    private async Task ExecuteAsync(Line line, CancellationToken cancellation)
    {
        switch (line)
        {
            case Line.Store { Command: StoreCommand.Clear } when !await MayClearAsync(cancellation):
                terminal.Out.WriteLine("Nothing was deleted.");
                break;
            case Line.Store(var word):
                await Runner.RunAsync(word, _servers, cancellation);
                break;
            case Line.Status:
                Note(await StatusAsync(cancellation));
                break;
            case Line.Use(var server):
                Use(server);
                break;
            case Line.Timing(var on):
                _timing = on ?? _timing;
                terminal.Out.WriteLine($"Timing is {(_timing ? "on" : "off")}.");
                break;
            case Line.Help(var about):
                HelpText.Write(terminal, about);
                break;
        }
    }

    // Servers named by address are not in a cluster file.
    private Task<int> StatusAsync(CancellationToken cancellation)
    {
        var commands = new ServerCommands(Numbered, home, json);
        return _servers.Servers.All(s => s.IsNamedByAddress)
            ? commands.StatusOfAsync(_servers.Servers, cancellation)
            : commands.StatusAsync(null, cancellation);
    }

    private Task<bool> MayClearAsync(CancellationToken cancellation) => terminal.Interactive
        ? terminal.ConfirmAsync("Delete every key?", cancellation)
        : Task.FromResult(true);

    private void Use(string name)
    {
        if (!TryUse(name))
            throw CliException.Usage($"There is no server '{Print.Visible(Server.Masked(name))}': use {Names}.");
    }

    private bool TryUse(string name)
    {
        var known = ServerNames.Find(_servers.Servers, name);
        if (known is not null) _servers = _servers.StartingAt(known);
        return known is not null;
    }

    // The timing goes to standard error, because a script may read standard output.
    private void Timing(long begin)
    {
        var elapsed = terminal.Time.GetElapsedTime(begin).TotalMilliseconds;
        terminal.Error.WriteLine(terminal.Paint($"({elapsed:0.0} ms)", Grey, error: true));
    }

    private void ReportCancellation(Line line)
    {
        var changes = line is Line.Store { Command.IsReadOnly: false };
        if (line is Line.Store { Command: StoreCommand.Watch }) terminal.Error.WriteLine();
        else terminal.Error.WriteLine(
            changes ? "Canceled; a change that was already sent may have taken effect." : "Canceled.");
    }

    private void Note(int code)
    {
        if (_worst == ExitCode.Ok) _worst = code;
    }
}

/// <summary>Looks up keys for tab completion, without retries, because the user is waiting.</summary>
internal sealed class KeyPrefixes(TimeProvider time, Access access) : IDisposable
{
    /// <summary>
    /// The most keys that are looked up for completion: more than fit on a screen. Beyond that the user has to type a
    /// longer prefix anyway.
    /// </summary>
    private const int MaxKeys = 100;

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);
    private readonly Attempts _attempts = new(time, access: access);

    public async Task<Candidates> FindAsync(
        string prefix, ServerChoice servers, CancellationToken cancellation)
    {
        var request = KeyListing.Page(new(prefix, null, MaxKeys));
        foreach (var server in servers.Servers)
        {
            var attempt = await _attempts.TryAsync(server, request, MaxWait, cancellation);
            if (attempt is Attempt<KvReply>.Answered({ Succeeded: true } reply, _)) return Read(reply.Body);
            // Try the next server only after a refused connection, which is quick, so that the user waits for at most
            // one timeout.
            if (attempt is not Attempt<KvReply>.Refused) break;
        }
        return Candidates.None;
    }

    public void Dispose() => _attempts.Dispose();

    private static Candidates Read(ReadOnlyMemory<byte> body)
    {
        using var page = JsonDocument.Parse(body);
        var keys = page.RootElement.GetProperty("keys").EnumerateArray();
        var isLast = page.RootElement.GetProperty("cursor").ValueKind == JsonValueKind.Null;
        return new([.. keys.Select(k => k.GetProperty("key").GetString()!)], isLast);
    }
}
