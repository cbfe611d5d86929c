using System.Text;
using OrleansKv.Client.Retrying;
using Spectre.Console;

namespace OrleansKv.Cli.Local;

/// <summary>
/// 'top' shows the nodes of a cluster live; 'server' alone shows those of this machine, with keys to start, stop and
/// kill them.
/// </summary>
/// <param name="actions">Starts, stops and kills nodes; null for a read-only view.</param>
internal sealed class LiveNodes(Terminal terminal, IReadOnlyList<NodeSampler> samplers, NodeActions? actions = null)
{
    private const string Enter = "\u001b[?1049h\u001b[?25l";
    private const string Leave = "\u001b[?25h\u001b[?1049l";
    private const string ActionKeys = "arrows select   s start   t stop   k kill   q quit";
    private const string ViewKeys = "q quit";
    private static readonly TimeSpan Refresh = TimeSpan.FromSeconds(0.5);

    private int _selected;

    public async Task<int> RunAsync(CancellationToken cancellation)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var sampling = Task.WhenAll(samplers.Select(s => s.RunAsync(stop.Token)));
        terminal.Out.Write(Enter);
        try
        {
            using var keys = terminal.KeysAsInput();
            await LoopAsync(cancellation);
        }
        finally
        {
            terminal.Out.Write(Leave);
            await stop.CancelAsync();
            await ((Task)sampling).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        if (actions is not null) await actions.EndAsync();
        if (actions?.Message is { Length: > 0 } message) terminal.Out.WriteLine(message);
        return ExitCode.Ok;
    }

    private async Task LoopAsync(CancellationToken cancellation)
    {
        while (true)
        {
            Draw();
            using var refresh = new CancellationTokenSource(Refresh, terminal.Time);
            using var pause = CancellationTokenSource.CreateLinkedTokenSource(cancellation, refresh.Token);
            try
            {
                if (await terminal.Keyboard.NextAsync(pause.Token) is { } key && !Press(key)) return;
            }
            catch (OperationCanceledException)
                when (refresh.IsCancellationRequested && !cancellation.IsCancellationRequested)
            {
                // Time to redraw.
            }
        }
    }

    /// <returns>False to leave.</returns>
    private bool Press(ConsoleKeyInfo key)
    {
        var node = samplers[_selected].Node;
        var count = samplers.Count;
        var control = key.Modifiers.HasFlag(ConsoleModifiers.Control);
        switch (key.Key)
        {
            case ConsoleKey.Q or ConsoleKey.Escape: return false;
            case ConsoleKey.C or ConsoleKey.D when control: return false;
            case ConsoleKey.UpArrow: _selected = (_selected + count - 1) % count; break;
            case ConsoleKey.DownArrow or ConsoleKey.Tab: _selected = (_selected + 1) % count; break;
            case ConsoleKey.S: actions?.Start(node); break;
            case ConsoleKey.T: actions?.Stop(node); break;
            case ConsoleKey.K: actions?.Kill(node); break;
            default: Select(key.KeyChar); break;
        }
        return true;
    }

    private void Select(char letter)
    {
        for (var i = 0; i < samplers.Count; i++)
            if (samplers[i].Node.Equals(letter.ToString(), StringComparison.OrdinalIgnoreCase))
                _selected = i;
    }

    private void Draw()
    {
        var picture = new StringWriter();
        var console = terminal.DrawOn(picture);
        console.Profile.Width = terminal.Width;
        console.Write(LiveTable.Of([.. samplers.Select((s, i) =>
            new LiveRow(s.Node, s.Latest, actions?.InProgress(s.Node), actions is not null && i == _selected))]));
        picture.WriteLine($"  {(actions is null ? ViewKeys : ActionKeys)}");
        picture.WriteLine();
        foreach (var line in Messages()) picture.WriteLine("  " + Print.Visible(line));
        foreach (var line in Screens.BusyKeys(samplers.Select(sampler => sampler.Latest?.Report)))
            console.WriteLine(line);
        terminal.Out.Write(Frame(picture.ToString(), terminal.Height));
    }

    private IEnumerable<string> Messages()
    {
        if (actions?.Message is { Length: > 0 } message) yield return message;
        foreach (var sampler in samplers)
            if (sampler.Latest?.Report.Status?.Problem is { } problem)
                yield return NodeMessage.WithName(sampler.Node, problem);
    }

    // Draws over the old picture line by line: clearing the screen would flicker.
    private static string Frame(string picture, int height)
    {
        var frame = new StringBuilder("\u001b[H");
        foreach (var line in picture.TrimEnd('\n').Split('\n').Take(height - 1))
            frame.Append(line.TrimEnd('\r')).Append("\u001b[K\r\n");
        return frame.Append("\u001b[J").ToString();
    }
}
