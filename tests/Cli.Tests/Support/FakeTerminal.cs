using System.Text;

namespace OrleansKv.Cli.Tests.Support;

/// <summary>A fake terminal: redirected streams, and what was written to them.</summary>
internal sealed class FakeTerminal
{
    private readonly MemoryStream _bytes = new();

    public TimeProvider Time { get; set; } = TimeProvider.System;

    public StringWriter Out { get; } = new();

    public StringWriter Error { get; } = new();

    /// <summary>What went to standard output as bytes.</summary>
    public byte[] Bytes => _bytes.ToArray();

    public string Input { get; init; } = "";

    /// <summary>Instead of <see cref="Input"/>: bytes that are read as those of a process are.</summary>
    public byte[]? RawInput { get; set; }

    /// <summary>Instead of both: an input that ends when the test wants it.</summary>
    public Stream? SlowInput { get; set; }

    /// <summary>Whether standard input and output are a terminal, without a screen.</summary>
    public bool IsTerminal { get; set; }

    /// <summary>Whether nobody reads standard output any more, as after | head.</summary>
    public bool IsPipeClosed { get; set; }

    /// <summary>The arguments as bytes; null: the system does not show them.</summary>
    public byte[][]? RawArguments { get; set; }

    public Dictionary<string, string?> Environment { get; } = [];

    public Interrupts Interrupts { get; } = new();

    public Task<int> RunAsync(params string[] arguments) => App.RunAsync(arguments, Terminal);

    /// <summary>For a command that must not miss its deadline in a slow attempt, whether it retries or not.</summary>
    public Task<int> RetryAsync(params string[] arguments)
    {
        Time = new PatientTime();
        return RunAsync(arguments);
    }

    public Terminal Terminal => new()
    {
        Out = IsPipeClosed
            ? new StreamWriter(new Output(new ClosedPipe())) { AutoFlush = true }
            : TextWriter.Synchronized(Out),
        Error = TextWriter.Synchronized(Error),
        In = new TextInput(new MemoryStream(InputBytes)),
        OpenIn = () => SlowInput ?? new MemoryStream(InputBytes),
        InputIsTerminal = IsTerminal,
        OutputIsTerminal = IsTerminal,
        RawArguments = _ => RawArguments,
        OpenOut = () => new Unclosed(_bytes),
        Environment = name => Environment.GetValueOrDefault(name),
        Interrupts = Interrupts,
        Time = Time,
    };

    private byte[] InputBytes => RawInput ?? Encoding.UTF8.GetBytes(Input);

    private sealed class ClosedPipe : MemoryStream
    {
        private const int BrokenPipe = 32;

        public override void Write(ReadOnlySpan<byte> buffer) => throw new IOException("Broken pipe", BrokenPipe);
    }

    private sealed class Unclosed(Stream inner) : Stream
    {
        public override bool CanRead => false;
        public override bool CanSeek => false;
        public override bool CanWrite => true;
        public override long Length => inner.Length;
        public override long Position { get => inner.Position; set => inner.Position = value; }
        public override void Flush() => inner.Flush();
        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();
        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();
        public override void SetLength(long value) => throw new NotSupportedException();
        public override void Write(byte[] buffer, int offset, int count) =>
            inner.Write(buffer, offset, count);
    }
}
