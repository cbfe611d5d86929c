using System.Diagnostics;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Silo.Tests.Deployment;

/// <summary>
/// deploy/kubernetes/update.sh, with a kubectl that knows three pods: one that is deleted comes back with the newest
/// revision. Each of its deletions is logged with the pods that were ready.
/// </summary>
[Tier(2)]
public sealed class KubernetesUpdateTests : IDisposable
{
    private const string Kubectl = """
        #!/usr/bin/env bash
        cd "$(dirname "$0")"
        case "$*" in
          'get statefulset/'*.generation} | 'get statefulset/'*.observedGeneration}) echo 1 ;;
          'get statefulset/'*.type}) cat strategy ;;
          'get statefulset/'*.updateRevision}) echo new ;;
          'get statefulset/'*.replicas}) echo 3 ;;
          'get pod/'*hash}) cat "$(basename "$2").revision" ;;
          'get pod/'*) cat "$(basename "$2").ready" ;;
          'delete '*)
            echo "$* ready: $(grep -l True *.ready | xargs)" >>log
            for pod in "${@:4}"; do echo new >"$pod.revision"; echo True >"$pod.ready"; done ;;
          port-forward*) basename "$2" >asked; echo 'Forwarding from 127.0.0.1:1 -> 3000'; exec tail -f /dev/null ;;
          *) echo "unexpected: $*" >&2; exit 1 ;;
        esac
        """;

    /// <summary>Has caught up, except the node of a pod named in the file "behind".</summary>
    private const string Kv = """
        #!/usr/bin/env bash
        cd "$(dirname "$0")"
        if [[ $2 == --json ]]; then cat status; exit; fi
        [[ $* == 'status --wait --server https://localhost:1' ]] && ! grep -qsf asked behind
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("kv-update").FullName;

    public KubernetesUpdateTests()
    {
        Program("kubectl", Kubectl);
        Program("kv", Kv);
        File.WriteAllText(Path.Combine(_folder, "strategy"), "OnDelete");
        Status("""{ "voters": [ "A", "B", "C" ] }""");
        for (var i = 0; i < 3; i++) Pod(i, "old", isReady: true);
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Pods_restart_one_at_a_time_and_only_if_outdated()
    {
        Pod(1, "new", isReady: true);
        Assert.Equal(0, (await UpdateAsync()).Code);
        Assert.Equal([Restart(2, ready: [0, 1, 2]), Restart(0, ready: [0, 1, 2])], Restarts());
    }

    [Fact]
    public async Task A_pod_that_does_not_serve_restarts_first()
    {
        Pod(0, "old", isReady: false);
        Assert.Equal(0, (await UpdateAsync()).Code);
        Assert.Equal(
            [Restart(0, ready: [1, 2]), Restart(2, ready: [0, 1, 2]), Restart(1, ready: [0, 1, 2])], Restarts());
    }

    [Fact]
    public async Task No_pod_restarts_while_another_does_not_serve_or_is_behind()
    {
        Pod(0, "new", isReady: false);
        var run = await UpdateAsync();
        Assert.Equal(1, run.Code);
        Assert.Contains("orleanskv-0 does not serve or has not caught up", run.Error);
        Pod(0, "new", isReady: true);
        await File.WriteAllTextAsync(Path.Combine(_folder, "behind"), "orleanskv-1");
        run = await UpdateAsync();
        Assert.Equal(1, run.Code);
        Assert.Contains("orleanskv-1 does not serve or has not caught up", run.Error);
        Assert.Empty(Restarts());
    }

    [Fact]
    public async Task A_pod_without_a_vote_is_not_waited_for()
    {
        Status("{\n  \"voters\": [\n    \"A\",\n    \"C\"\n  ]\n}");
        Pod(1, "new", isReady: false);
        Assert.Equal(0, (await UpdateAsync()).Code);
        Assert.Equal([Restart(2, ready: [0, 2]), Restart(0, ready: [0, 2])], Restarts());
    }

    [Fact]
    public async Task No_pod_restarts_during_a_change_of_nodes()
    {
        Status("""{ "voters": [ "A" ], "change": { "to": [ "A", "B", "C" ] } }""");
        Assert.Contains("The nodes are being changed", (await UpdateAsync()).Error);
        Assert.Empty(Restarts());
    }

    [Fact]
    public async Task It_leaves_pods_alone_that_Kubernetes_updates()
    {
        await File.WriteAllTextAsync(Path.Combine(_folder, "strategy"), "RollingUpdate");
        var run = await UpdateAsync();
        Assert.Equal(1, run.Code);
        Assert.Contains("set its strategy to OnDelete", run.Error);
        Assert.Empty(Restarts());
    }

    private static string Restart(int pod, int[] ready) =>
        $"delete --ignore-not-found pod orleanskv-{pod} ready: "
        + string.Join(' ', ready.Select(i => $"orleanskv-{i}.ready"));

    private string[] Restarts() =>
        File.Exists(Path.Combine(_folder, "log")) ? File.ReadAllLines(Path.Combine(_folder, "log")) : [];

    private void Status(string json) => File.WriteAllText(Path.Combine(_folder, "status"), json);

    private void Pod(int number, string revision, bool isReady)
    {
        File.WriteAllText(Path.Combine(_folder, $"orleanskv-{number}.revision"), revision);
        File.WriteAllText(Path.Combine(_folder, $"orleanskv-{number}.ready"), isReady ? "True" : "False");
    }

    private void Program(string name, string text)
    {
        var file = Path.Combine(_folder, name);
        File.WriteAllText(file, text);
        File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }

    private Task<ProgramRun> UpdateAsync()
    {
        var script = Path.Combine(Repository.Root, "deploy", "kubernetes", "update.sh");
        return ProgramRun.EndAsync(new ProcessStartInfo(script)
        {
            Environment =
            {
                ["KV"] = Path.Combine(_folder, "kv"),
                ["PATH"] = $"{_folder}:{Environment.GetEnvironmentVariable("PATH")}",
            },
        });
    }
}
