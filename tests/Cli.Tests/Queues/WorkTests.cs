using System.Diagnostics;
using System.Text.Json;
using OrleansKv.Cli.Tests.Shell;
using OrleansKv.Cli.Tests.Support;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Cli.Tests.Queues;

/// <summary>kv work with real commands and signals. docs/queues.md, With kv.</summary>
[Tier(2)]
public sealed class WorkTests : IAsyncLifetime
{
    private ApiCluster _cluster = null!;
    private Process? _kv;

    public async Task InitializeAsync() => _cluster = await ApiCluster.StartAsync();

    public async Task DisposeAsync()
    {
        _kv?.Kill(entireProcessTree: true);
        _kv?.Dispose();
        await _cluster.DisposeAsync();
    }

    [LinuxFact]
    public async Task The_job_is_data_and_only_exit_code_0_acknowledges_it()
    {
        byte[] hostile = [.. "$(touch owned); `touch owned` '\""u8, 0, 0xff, .. new byte[300_000]];
        await File.WriteAllBytesAsync(_cluster.PathOf("sent"), hostile);
        var key = $"{(await _cluster.RunAsync("push", "jobs/", $"@{_cluster.PathOf("sent")}")).Out}".Trim();

        // The first attempt fails without reading its input, which is longer than a pipe holds.
        Start(
            """echo "$KV_JOB_KEY $KV_JOB_ATTEMPT $KV_JOB_TYPE"; [ $KV_JOB_ATTEMPT = 2 ] || exit 9; cat >received""",
            "--retry-delay 0");

        Assert.Equal($"{key} 1 application/octet-stream", await LineAsync());
        Assert.EndsWith("failed; the next is in 0 s. The command exited with 9.", await ErrorAsync());
        Assert.Equal($"{key} 2 application/octet-stream", await LineAsync());
        await Poll.UntilAsync("the job is acknowledged", async () => await CountAsync("depth") == 0);
        Assert.Equal(hostile, await File.ReadAllBytesAsync(_cluster.PathOf("received")));
        Assert.False(File.Exists(_cluster.PathOf("owned")));
        await InterruptAsync();
        Assert.Equal(0, await CountAsync("dead"));
    }

    [LinuxFact]
    public async Task Ctrl_C_lets_the_running_job_finish_and_leaves_the_next_one_untouched()
    {
        await _cluster.RunAsync("push", "jobs/", "first");
        await _cluster.RunAsync("push", "jobs/", "second");
        Start("cat; echo; until [ -e go ]; do sleep 0.02; done");
        Assert.Equal("first", await LineAsync());

        Signals.Send(-_kv!.Id, Signals.Interrupt);
        Assert.Contains("Stopping after this job", await ErrorAsync());
        await File.WriteAllTextAsync(_cluster.PathOf("go"), "");
        await _kv.WaitForExitAsync().Soon();

        Assert.Equal((130, 1), (_kv.ExitCode, await CountAsync("depth")));
        Assert.Equal(("second", 1), await ClaimAsync());
    }

    [LinuxFact]
    public async Task A_second_Ctrl_C_ends_the_command_with_its_children_and_returns_the_job()
    {
        await _cluster.RunAsync("push", "jobs/", "endless");
        Start("""sleep 600 & trap "exit 0" TERM; echo started; wait""");
        Assert.Equal("started", await LineAsync());
        Signals.Send(-_kv!.Id, Signals.Interrupt);
        await ErrorAsync();

        await InterruptAsync();

        Assert.Equal("", await _kv.StandardOutput.ReadToEndAsync().Soon()); // sleep would hold the pipe open
        Assert.Equal(("endless", 2), await ClaimAsync());
    }

    /// <summary>Starts kv as the leader of a process group, as a shell does. Ctrl-C signals that group.</summary>
    private void Start(string script, string options = "") => _kv = PipeTests.Start(
        _cluster, $"""exec env --default-signal=INT setsid "$0" "$1" work jobs/ {options} -- sh -c '{script}'""");

    private async Task InterruptAsync()
    {
        Signals.Send(-_kv!.Id, Signals.Interrupt);
        await _kv.WaitForExitAsync().Soon();
        Assert.Equal(130, _kv.ExitCode);
    }

    private Task<string?> LineAsync() => _kv!.StandardOutput.ReadLineAsync().Soon();

    private Task<string?> ErrorAsync() => _kv!.StandardError.ReadLineAsync().Soon();

    private async Task<int> CountAsync(string name) => (await JsonAsync("queue")).GetProperty(name).GetInt32();

    private async Task<(string?, int)> ClaimAsync()
    {
        var job = await JsonAsync("claim");
        return (job.GetProperty("value").GetString(), job.GetProperty("attempt").GetInt32());
    }

    private async Task<JsonElement> JsonAsync(string command) =>
        JsonElement.Parse($"{(await _cluster.RunAsync(command, "jobs/", "--json")).Out}");
}
