using System.Text;
using Spectre.Console;

namespace OrleansKv.Cli.Shell;

/// <summary>Everything a command uses of its surroundings: streams, environment, time, interrupts.</summary>
internal sealed record Terminal
{
    public required TextWriter Out { get; init; }
    public required TextWriter Error { get; init; }
    public required TextReader In { get; init; }

    /// <summary>Opens standard output as a byte stream, for values and bulk data.</summary>
    public required Func<Stream> OpenOut { get; init; }
    public required Func<Stream> OpenIn { get; init; }

    /// <summary>Whether standard input is a terminal, so that the user can be asked questions.</summary>
    public bool InputIsTerminal { get; init; }
    public bool OutputIsTerminal { get; init; }
    public bool ErrorIsTerminal { get; init; }

    /// <inheritdoc cref="FileIdentity.AreSame"/>
    public Func<string?, int, bool> IsSameFile { get; init; } = (_, _) => false;

    /// <summary>
    /// Whether standard output is closed, as after <c>>&amp;-</c>. Writes to <see cref="Out"/> are then dropped.
    /// </summary>
    public bool IsOutputClosed { get; init; }

    /// <summary>Returns the line at which the running command of a script begins; null outside a script.</summary>
    public Func<long?> ScriptLine { get; init; } = () => null;

    public Func<string, string?> Environment { get; init; } = System.Environment.GetEnvironmentVariable;

    /// <summary>
    /// Returns the last n command-line arguments as bytes; null where the system does not expose them.
    /// </summary>
    public Func<int, IReadOnlyList<byte[]>?> RawArguments { get; init; } = Shell.RawArguments.OfProcess;

    public TimeProvider Time { get; init; } = TimeProvider.System;
    public Random Random { get; init; } = Random.Shared;
    public Interrupts Interrupts { get; init; } = new();
    public Keyboard Keyboard { get; init; } = Keyboard.OfConsole();

    /// <summary>Columns and rows, if there is a screen.</summary>
    public Func<(int Width, int Height)> Size { get; init; } =
        () => (Console.WindowWidth, Console.WindowHeight);

    public bool Interactive => InputIsTerminal && OutputIsTerminal;

    /// <summary>Whether the cursor can be moved, to edit a line or redraw a table.</summary>
    public bool HasScreen => Interactive && Environment("TERM") is not (null or "" or "dumb");

    public int Width => Size().Width is > 0 and var width ? width : 80;

    public int Height => Size().Height is > 0 and var height ? height : 24;

    public static Terminal OfProcess()
    {
        var utf8 = new UTF8Encoding(false);
        var hasOutput = !Console.IsOutputRedirected || Output.IsGiven(1);
        return new()
        {
            // Without standard output the results are not wanted, as with > /dev/null.
            Out = new StreamWriter(hasOutput ? Output.OfProcess() : Stream.Null, utf8) { AutoFlush = true },
            Error = new StreamWriter(Output.OfErrors(), utf8) { AutoFlush = true },
            In = new TextInput(Console.OpenStandardInput()),
            OpenOut = () => hasOutput ? Output.OfProcess() : throw CliException.Usage("Standard output is closed."),
            OpenIn = Console.OpenStandardInput,
            InputIsTerminal = !Console.IsInputRedirected,
            OutputIsTerminal = !Console.IsOutputRedirected,
            ErrorIsTerminal = !Console.IsErrorRedirected,
            IsSameFile = FileIdentity.AreSame,
            IsOutputClosed = !hasOutput,
        };
    }

    /// <summary>A copy with a <see cref="ScreenWriter"/> for each output that is a terminal.</summary>
    public Terminal WithSafeScreens() => this with
    {
        Out = OutputIsTerminal ? new ScreenWriter(Out) : Out,
        Error = ErrorIsTerminal ? new ScreenWriter(Error) : Error,
    };

    /// <summary>
    /// Creates a console for tables and colors on standard output. Only commands that call this load the drawing
    /// library.
    /// </summary>
    public IAnsiConsole Draw() => CreateConsole(Out, OutputIsTerminal);

    /// <summary>Like <see cref="Draw"/>, but renders into a buffer that is shown later.</summary>
    public IAnsiConsole DrawOn(TextWriter picture) => CreateConsole(picture, OutputIsTerminal);

    public IAnsiConsole DrawOnError() => CreateConsole(Error, ErrorIsTerminal);

    /// <summary>Colors a text, where colors are enabled.</summary>
    /// <param name="code">The code of the control sequence: 31 is red, 90 is gray.</param>
    public string Paint(string text, int code, bool error = false) =>
        HasColours(error ? ErrorIsTerminal : OutputIsTerminal) ? $"\u001b[{code}m{text}\u001b[0m" : text;

    /// <summary>Makes Ctrl-C an ordinary keystroke instead of an interrupt, until the result is disposed.</summary>
    public IDisposable KeysAsInput() => new RawKeys(InputIsTerminal);

    /// <summary>Reads a line of input; an interrupt does not wait for it.</summary>
    /// <param name="prompt">Shown on a terminal, not in a script.</param>
    /// <returns>Null at the end of the input.</returns>
    public async Task<string?> ReadLineAsync(string prompt, CancellationToken cancellation)
    {
        if (Interactive)
        {
            Keyboard.StopEcho();
            Out.Write(prompt);
        }
        return await Task.Run(In.ReadLine, CancellationToken.None).WaitAsync(cancellation);
    }

    // Any non-empty value of NO_COLOR turns colors off (https://no-color.org).
    private bool HasColours(bool terminal) => terminal
        && string.IsNullOrEmpty(Environment("NO_COLOR")) && Environment("TERM") is not (null or "" or "dumb");

    private IAnsiConsole CreateConsole(TextWriter writer, bool terminal) => AnsiConsole.Create(new()
    {
        Ansi = terminal ? AnsiSupport.Detect : AnsiSupport.No,
        ColorSystem = HasColours(terminal) ? ColorSystemSupport.Detect : ColorSystemSupport.NoColors,
        Interactive = terminal ? InteractionSupport.Detect : InteractionSupport.No,
        Out = new AnsiConsoleOutput(writer),
    });

    private sealed class RawKeys : IDisposable
    {
        private readonly bool _terminal;

        public RawKeys(bool terminal)
        {
            if (_terminal = terminal) Console.TreatControlCAsInput = true;
        }

        public void Dispose()
        {
            if (_terminal) Console.TreatControlCAsInput = false;
        }
    }
}
