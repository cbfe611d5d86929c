using System.Diagnostics;
using System.Text.Json;
using OrleansKv.Client;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>kv lock, elect and locks with real commands and signals. docs/locks.md, Command line.</summary>
[Collection(BareCollection.Name)]
[Tier(2)]
public abstract class LockCommandTests(InstalledKv installed, BareCluster shared, ITestOutputHelper output)
    : ClusterTest(output), IDisposable
{
    /// <summary>Prints its token and the id of a child that ignores SIGTERM, and waits.</summary>
    private const string Stubborn =
        """(trap '' TERM; exec sleep 600) & echo "$KV_LOCK_TOKEN $!"; wait""";

    /// <summary>
    /// A script that prints its token and its child's id only when kv has passed on a signal: by then the guard knows
    /// the command.
    /// </summary>
    private const string Guarded =
        """trap '' TERM; sleep 600 & trap 'trap - TERM; echo "$KV_LOCK_TOKEN $!"' TERM; kill $PPID; wait; wait""";

    private readonly List<Process> _started = [];
    private LocalCluster _cluster = null!;
    private HttpKeyValueClient _store = null!;
    private ProcessStartInfo _kv = null!;

    public void Dispose()
    {
        foreach (var process in _started)
        {
            process.Kill(entireProcessTree: true);
            Reaper.Forget(process.Id);
            process.Dispose();
        }
        _store.Dispose();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public async Task The_command_has_the_streams_of_kv_and_its_exit_code_is_passed_on()
    {
        await ConnectAsync();
        const string script = """cat; yes | head -1; echo "$KV_LOCK_NAME $1"; exit 42""";
        var run = await ProgramRun.EndAsync(Kv("lock", "a/b", "--", "sh", "-c", script, "sh", "--help"), "in\n");
        Assert.Equal((42, "in\ny\na/b --help", ""), (run.Code, run.Output, run.Error));
        Assert.Equal(127, (await ProgramRun.EndAsync(Kv("lock", "a/b", "--", "./day=1/no-such-program"))).Code);
        Assert.Null(await _store.GetLeaderAsync("a/b"));
    }

    [Fact]
    public async Task A_leader_is_shown_and_excludes_others_until_its_command_has_handled_a_signal()
    {
        await ConnectAsync();
        var leader = Start(
            "elect", "job", "a:80", "--", "sh", "-c", "trap 'echo term; read x; exit 7' TERM; " + Stubborn);
        var (token, child) = await StartedAsync(leader);
        Signals.Send(leader.Id, Signals.Terminate);
        Assert.Equal("term", await leader.StandardOutput.ReadLineAsync().Soon());
        var refused = await ProgramRun.EndAsync(Kv("lock", "job", "--wait", "0", "--", "echo", "ran"));
        Assert.Equal((3, "", "The lock 'job' is held by a:80."), (refused.Code, refused.Output, refused.Error));
        Assert.Equal("a:80", (await ProgramRun.EndAsync(Kv("elect", "job"))).Output);
        var listed = JsonElement.Parse((await ProgramRun.EndAsync(Kv("locks", "--json"))).Output);
        Assert.Equal(token, listed.GetProperty("token").GetInt64());
        leader.StandardInput.Close();
        Assert.EndsWith($"end: {child}.", await leader.StandardError.ReadLineAsync().Soon());
        Assert.NotNull(await _store.GetLeaderAsync("job"));
        using (var stubborn = Process.GetProcessById(child)) stubborn.Kill();
        Assert.Equal(7, await CodeAsync(leader));
        Assert.Null(await _store.GetLeaderAsync("job"));
    }

    [Fact]
    public async Task The_command_is_ended_when_the_lock_is_deleted_or_kv_is_killed()
    {
        await ConnectAsync();
        var holder = Start("lock", "job", "--", "sh", "-c", Stubborn);
        var (_, child) = await StartedAsync(holder);
        await _store.DeleteAsync("locks/job/holder");
        Assert.Equal(75, await CodeAsync(holder));
        await EndedAsync(child);
        holder = Start("lock", "job", "--", "sh", "-c", Guarded);
        (_, child) = await StartedAsync(holder);
        holder.Kill();
        await EndedAsync(child);
    }

    /// <remarks>docs/locks.md, How to be safe.</remarks>
    [LongFact]
    public async Task A_holder_that_is_stopped_past_its_lease_is_ended_and_fenced()
    {
        await ConnectAsync();
        var holder = Start("lock", "job", "--ttl", "6", "--", "sh", "-c", Guarded);
        var (token, child) = await StartedAsync(holder);
        var revision = await _store.SetAsync("balance", 1);
        Signals.Send(holder.Id, Signals.Stop);
        await using var next = await _store.AcquireLockAsync("job").Soon();
        await EndedAsync(child);
        await _store.UpdateAsync<int>("balance", n => n + 1);
        Signals.Send(holder.Id, Signals.Continue);
        Assert.Equal(75, await CodeAsync(holder));
        Assert.True(token < next.Token);
        await Assert.ThrowsAsync<ConditionFailedException>(() => _store.SetAsync("balance", 0, ifRevision: revision));
        Assert.Equal(next.Token, (await _store.GetLeaderAsync("job"))!.Token);
    }

    private static async Task<(long Token, int Child)> StartedAsync(Process kv)
    {
        var line = await kv.StandardOutput.ReadLineAsync().Soon()
            ?? throw new InvalidOperationException(await kv.StandardError.ReadToEndAsync());
        return (long.Parse(line.Split(' ')[0]), int.Parse(line.Split(' ')[1]));
    }

    private static async Task<int> CodeAsync(Process kv)
    {
        await kv.WaitForExitAsync().Soon();
        return kv.ExitCode;
    }

    /// <summary>A zombie has ended too.</summary>
    private static Task<TimeSpan> EndedAsync(int process) => Poll.UntilAsync($"{process} ends", async () =>
    {
        var state = OperatingSystem.IsLinux()
            ? new ProcessStartInfo("cut", ["-d", " ", "-f3", $"/proc/{process}/stat"])
            : new ProcessStartInfo("ps", ["-o", "state=", "-p", $"{process}"]);
        return (await ProgramRun.EndAsync(state)).Output is "" or ['Z', ..];
    });

    private async Task ConnectAsync()
    {
        _cluster = await WholeAsync(shared);
        _store = new(new() { Nodes = { _cluster.A.Http } });
        _kv = await installed.CommandAsync(_cluster.Home);
    }

    private ProcessStartInfo Kv(params string[] words) => new(_kv.FileName, [.. _kv.ArgumentList, .. words])
    {
        Environment = { ["KV_HOME"] = _cluster.Home },
        RedirectStandardInput = true,
        RedirectStandardOutput = true,
        RedirectStandardError = true,
    };

    private Process Start(params string[] words)
    {
        _started.Add(Process.Start(Kv(words))!);
        Reaper.Watch(_started[^1].Id);
        return _started[^1];
    }

    public sealed class OfBuild(BareCluster shared, ITestOutputHelper output)
        : LockCommandTests(InstalledKv.Built, shared, output);

    [Tier(3)]
    public sealed class OfTool(BareCluster shared, ITestOutputHelper output)
        : LockCommandTests(InstalledKv.Tool, shared, output);

    public sealed class OfArchive(BareCluster shared, ITestOutputHelper output)
        : LockCommandTests(InstalledKv.Archive, shared, output);
}
