using System.Collections.Concurrent;
using System.Diagnostics;
using OrleansKv.Faults.Network;

namespace OrleansKv.Faults.Machines;

/// <summary>
/// A virtual machine at a host of the test network, with its own systemd, host name and copy of the file system.
/// machine.sh makes it of namespaces, and removes it when the tests end, however they do.
/// </summary>
internal sealed class Machine : IAsyncDisposable
{
    private static readonly string Folder = Path.Combine(Repository.Root, "tests", "Faults.Tests", "Machines");

    /// <summary>For several commands, each of which may wait for nodes.</summary>
    private static readonly TimeSpan Patience = 5 * Poll.Patience;

    private readonly Process _keeper;
    private readonly ConcurrentQueue<string> _console = [];
    private readonly List<string> _session = [];
    private string _first = "";

    /// <param name="name">Its full name, such as kv1.example.com.</param>
    /// <param name="hosts">The file that is /etc/hosts of all machines.</param>
    /// <param name="wire">A folder that all machines share: the way of scp.</param>
    public Machine(TestNetwork network, string host, string name, string hosts, string wire)
    {
        Name = name;
        _keeper = network.Start(host, new(Path.Combine(Folder, "machine.sh"), [name, hosts, wire])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        });
        _keeper.ErrorDataReceived += (_, line) => _console.Enqueue(line.Data ?? "");
        _keeper.BeginErrorReadLine();
    }

    public string Name { get; }

    /// <summary>Why there are no such machines here; null if there are.</summary>
    public static string? Missing { get; } = FindMissing();

    public async Task PowerOnAsync()
    {
        _first = await TellAsync("on");
        var last = "";
        await Poll.UntilAsync(
            $"{Name} is up",
            async () =>
            {
                var state = await ShellAsync("systemctl is-system-running || systemctl list-jobs");
                last = $"{state.Output}\n{state.Error}";
                return state.Output.Split('\n')[0] is "running" or "degraded";
            },
            within: Patience, state: () => $"{last}\n{string.Join('\n', _console)}");
    }

    /// <summary>Everything that runs there ends immediately; the disk is kept.</summary>
    public Task PowerOffAsync() => TellAsync("off");

    /// <summary>Runs commands as an operator who is logged in there as root.</summary>
    /// <exception cref="InvalidOperationException">One of them failed; the message has the output.</exception>
    /// <returns>What they printed.</returns>
    public async Task<string> RunAsync(string commands)
    {
        var run = await ShellAsync(string.Join('\n', [.. _session, commands]));
        if (run.Code != 0) throw new InvalidOperationException($"{Name}:\n{commands}\n{run}\n{await LogAsync()}");
        // What lasts in a shell until the next command.
        _session.AddRange(commands.Split('\n').Where(line => line.StartsWith("cd ") || line.StartsWith("export ")));
        return run.Output;
    }

    public async Task<string> LogAsync()
    {
        var log = await ShellAsync("systemctl status orleanskv; journalctl --unit orleanskv --output cat | tail -n 60");
        return $"--- {Name}:\n{log.Output}\n{string.Join('\n', _console)}";
    }

    public async ValueTask DisposeAsync()
    {
        _keeper.StandardInput.Close();
        await _keeper.WaitForExitAsync().Soon();
        _keeper.Dispose();
    }

    private async Task<string> TellAsync(string verb)
    {
        await _keeper.StandardInput.WriteLineAsync(verb);
        return await _keeper.StandardOutput.ReadLineAsync().Soon()
            ?? throw new InvalidOperationException($"{Name} has ended: {string.Join('\n', _console)}");
    }

    private Task<ProgramRun> ShellAsync(string script)
    {
        var (path, home) = ("PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root");
        return ProgramRun.EndAsync(
            new("nsenter", ["--target", _first, "--all", "env", "-i", path, home, "bash", "-euc", $"cd\n{script}"]),
            within: Patience);
    }

    private static string? FindMissing()
    {
        if (TestNetwork.Missing is { } network) return network;
        foreach (var tool in new[] { "unshare", "nsenter", "findmnt", "pgrep", "useradd" })
            if (!Tool.Exists(tool))
                return $"the command {tool} is missing";
        if (!File.Exists("/lib/systemd/systemd")) return "systemd is missing";
        if (!File.ReadAllText("/proc/filesystems").Contains("\toverlay")) return "the kernel has no overlay mounts";
        if (!File.ReadAllText("/proc/mounts").Contains(" cgroup2 ")) return "no control groups (version 2) are mounted";
        var built = Path.Combine(Repository.Root, "src", "Silo", "bin", "Release", "net11.0", "publish");
        return Directory.Exists(built) ? null : "the precompiled node is missing: dotnet publish src/Silo";
    }
}

/// <summary>Skipped, with the reason, where no virtual machines can be made.</summary>
public sealed class MachineFactAttribute : TierFactAttribute
{
    public MachineFactAttribute() : base(2) =>
        Skip = Machine.Missing is { } why ? $"No virtual machines: {why}." : null;
}
