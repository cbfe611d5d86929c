using System.Diagnostics;

namespace OrleansKv.TestKit.Processes;

/// <summary>A process of redis-server on a free port of the loopback.</summary>
public sealed class RealRedis : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly int _port = FreePorts.Next();
    private readonly Process _process;
    private readonly Task _ready;

    public RealRedis()
    {
        string[] arguments =
            ["--port", $"{_port}", "--bind", "127.0.0.1", "--save", "", "--dir", _folder.Path, "--locale-collate", "C"];
        _process = Process.Start(new ProcessStartInfo("redis-server", arguments) { RedirectStandardOutput = true })!;
        Reaper.Watch(_process.Id);
        _ready = ReadyAsync();
    }

    public string Address => $"127.0.0.1:{_port}";

    public async Task<RespClient> ConnectAsync()
    {
        await _ready.Soon();
        return await RespClient.ConnectAsync(Address);
    }

    public void Dispose()
    {
        _process.Kill();
        Reaper.Forget(_process.Id);
        _process.Dispose();
        _folder.Dispose();
    }

    private async Task ReadyAsync()
    {
        while (await _process.StandardOutput.ReadLineAsync() is { } line && !line.Contains("Ready to accept")) continue;
        _ = _process.StandardOutput.BaseStream.CopyToAsync(Stream.Null); // a full pipe would stop it
    }
}
