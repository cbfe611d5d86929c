using System.Diagnostics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using OrleansKv.Cli.Tests.Shell;
using OrleansKv.Cli.Tests.Support;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Cli.Tests.Locks;

/// <summary>A command under kv lock sees what it sees under env. docs/locks.md, Command line.</summary>
/// <remarks>
/// A script starts a child that a signal must end before it sets its trap. Otherwise the child has the handler too for
/// a moment after the fork, and would lose the signal.
/// </remarks>
[Tier(2)]
public class LockWrappingTests
{
    /// <summary>A caller with bytes that are not UTF-8, and with no default left as it is.</summary>
    private const string Caller = """
        export V="$(printf 'p\344ss caf\351')" E= root=mine node=mine HOME=/nonexistent KV_LOCK_NAME=outer
        ulimit -Sn 300; umask 027; trap '' HUP USR2; exec 7</dev/null 9>nine
        compare() {
          for probe in 'grep -E ^(Max|Sig[BI]|Umask) /proc/self/limits /proc/self/status' 'ls /proc/self/fd' env; do
            env $start env --default-signal=CHLD $probe </dev/null | grep -aEv "^($own)=" | $order >>expected
            env $start "$@" lock job -- $probe </dev/null | grep -aEv "^($own)=" | $order >>actual
          done
          "$@" lock job -- printf '<%s>' "$V" '' -- --json @x | cat -v
          diff -a expected actual
        }
        own='KV_LOCK_.*' order=cat
        start='--block-signal=USR1 --default-signal=PIPE --ignore-signal=CHLD' # flock too resets SIGCHLD

        """;

    private const string Arguments = "<pM-dss cafM-i><><--><--json><@x>";

    [LinuxFact]
    public async Task The_command_has_the_bytes_limits_signals_and_files_of_the_caller()
    {
        await using var cluster = await ApiCluster.StartAsync();
        Assert.Equal(Arguments, await OutputAsync(cluster, Caller + "compare \"$@\""));
    }

    /// <summary>The real script, with a dotnet that builds nothing and runs the program under test.</summary>
    [LinuxFact]
    public async Task The_script_adds_only_its_own_variables_to_the_command()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var script = $$"""
            mkdir -p clone/src/Clients/Cli tools; cp '{{Repository.Root}}/kv' clone; touch clone/src/build.env
            cat >tools/dotnet <<END
            #!/bin/bash
            case \$1 in
              --list-sdks) echo 11.0.100 ;;
              build) mkdir -p "\$2/bin/Release/net11.0/publish" && touch "\$_/kv.dll" ;;
              *) shift; exec $(printf "'%s' " "$@") "\$@" ;;
            esac
            END
            chmod +x tools/dotnet; export PATH=$PWD/tools:$PATH TMPDIR=$PWD
            {{Caller}}
            start='--ignore-signal=PIPE,TERM prlimit --nofile=200:'
            export HOME=$PWD; own="$own|KV_ROOT|KV_NODE_DLL|SHLVL|OLDPWD|_" order=sort # bash sets the last three
            printf '#!/bin/sh\n' >tools/find; chmod +x tools/*
            compare clone/kv 2>/dev/null
            """;
        Assert.Equal(Arguments, await OutputAsync(cluster, script));
    }

    [LinuxFact]
    public async Task A_signal_that_is_no_stop_reaches_the_command_and_not_its_children()
    {
        await using var cluster = await ApiCluster.StartAsync();
        string[] signals = ["HUP", "USR1", "USR2", "ALRM", "WINCH", "40"];
        await File.WriteAllTextAsync(cluster.PathOf("service"), $$"""
            sleep 600 & worker=$!
            for signal in {{string.Join(' ', signals)}}; do trap "echo $signal" $signal; done
            trap 'kill -9 $worker; wait $worker; echo worker $?; exit 7' PWR
            echo $PPID
            while wait $worker; [ -d /proc/$worker ]; do :; done
            """);
        using var kv = Start(cluster, "exec \"$@\" elect job -- bash service");
        var id = await kv.StandardOutput.ReadLineAsync().Soon();
        foreach (var signal in signals) Assert.Equal(signal, await AnswerAsync(signal));
        Assert.Equal("worker 137", await AnswerAsync("PWR"));
        await kv.WaitForExitAsync().Soon();
        Assert.Equal(7, kv.ExitCode);

        async Task<string?> AnswerAsync(string signal)
        {
            await ProgramRun.EndAsync(new ProcessStartInfo("bash", ["-c", $"kill -{signal} {id}"]));
            return await kv.StandardOutput.ReadLineAsync().Soon();
        }
    }

    [LinuxFact]
    public async Task A_stop_also_reaches_the_child_for_which_a_script_waits()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await File.WriteAllTextAsync(cluster.PathOf("job"), """
            trap 'echo cleaned up; exit 7' TERM
            sh -c "kill $PPID; exec sleep 600"
            """);
        Assert.Equal("cleaned up\n7\n", await OutputAsync(cluster, "\"$@\" lock job -- sh job 2>/dev/null; echo $?"));
    }

    /// <summary>The output ends only when the child, which has it too, has ended.</summary>
    [LinuxFact]
    public async Task A_command_that_a_signal_ends_leaves_no_child_without_the_lock()
    {
        await using var cluster = await ApiCluster.StartAsync();
        const string Script = "\"$@\" lock job -- sh -c 'sleep 600 & kill -USR1 $PPID; wait'; echo $?";
        Assert.Equal("138\n", await OutputAsync(cluster, Script));
    }

    /// <summary>The output ends only when the orphan, which has it too, has ended.</summary>
    [LinuxFact]
    public async Task A_job_whose_shell_gets_the_signal_before_kv_is_not_left_without_the_lock()
    {
        await using var cluster = await ApiCluster.StartAsync();
        const string Script = "\"$@\" lock job -- sh -c '(sleep 20; echo unlocked) & kill $$'; echo $?";
        Assert.Equal("143\n", await OutputAsync(cluster, Script));
    }

    [LinuxFact]
    public async Task A_process_that_a_successful_command_leaves_behind_outlives_the_lock()
    {
        await using var cluster = await ApiCluster.StartAsync();
        const string Script = "mkfifo f; \"$@\" lock job -- sh -c 'cat f &'; echo alive $? >f";
        Assert.Equal("alive 0\n", await OutputAsync(cluster, Script));
    }

    [LinuxFact]
    public async Task A_command_that_exits_with_the_code_of_a_signal_keeps_what_it_left_behind()
    {
        await using var cluster = await ApiCluster.StartAsync();
        const string Script = """
            "$@" lock job -- sh -c '(until [ -s f ]; do sleep 0.05; done; cat f) & exit 143'
            echo alive $? >f
            """;
        Assert.Equal("alive 143\n", await OutputAsync(cluster, Script));
    }

    [LinuxFact]
    public async Task A_job_that_outlives_its_shell_gets_one_signal_and_can_clean_up()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await File.WriteAllTextAsync(cluster.PathOf("job"), """
            trap 'sh -c "echo >begun; exec sleep 1"; echo cleaned up $?; exit' TERM
            sh -c "kill $1; exec sleep 600"
            """);
        const string Script = """
            mkfifo begun
            "$@" lock job --ttl 300 -- sh -c 'trap "read x <begun; exit 7" TERM; sh job $PPID & wait' 2>/dev/null
            echo $?
            """;
        Assert.Equal("cleaned up 0\n7\n", await OutputAsync(cluster, Script));
    }

    /// <summary>The output ends only when the child, which has it too, has ended.</summary>
    [LinuxFact]
    public async Task A_child_that_is_started_after_the_signal_is_asked_to_stop()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await File.WriteAllTextAsync(cluster.PathOf("late"), """
            sleep 600 &
            trap 'echo asked; exit' TERM
            echo >begun; wait
            """);
        const string Script = """
            mkfifo begun
            "$@" lock job --ttl 300 -- sh -c 'sleep 600 & trap "sh late & read x <begun; exit 7" TERM; kill $PPID; wait'
            echo $?
            """;
        Assert.Equal("asked\n7\n", await OutputAsync(cluster, Script));
    }

    /// <summary>A signal to timeout makes it act as if its time were up: it signals kv, and then the group.</summary>
    [LinuxFact]
    public async Task A_signal_to_the_whole_group_reaches_the_job_once()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await File.WriteAllTextAsync(cluster.PathOf("job"), """
            sleep 600 &
            trap 'sleep 1; echo cleaned up $?; exit' TERM
            echo >begun; wait
            """);
        const string Script = """
            mkfifo begun
            timeout 600 "$@" lock job --ttl 300 -- sh -c 'sh job; echo next' &
            read x <begun; kill $!; wait; echo released
            """;
        Assert.Equal("cleaned up 0\nreleased\n", await OutputAsync(cluster, Script));
    }

    [ProgramFact("setsid")] // util-linux, whose script takes these options
    public async Task An_interrupt_to_kv_alone_reaches_a_command_in_a_terminal()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await File.WriteAllTextAsync(cluster.PathOf("job"), """
            trap 'exit 7' INT
            sleep 600 & kill -INT $PPID; wait
            """);
        const string Script = """
            script -qec "exec env --default-signal=INT $(printf "'%s' " "$@") lock job -- sh job" </dev/null >/dev/null
            echo $?
            """;
        Assert.Equal("7\n", await OutputAsync(cluster, Script));
    }

    /// <summary>The output ends only when the orphan, which has it too, has ended.</summary>
    [LinuxFact]
    public async Task The_guard_ends_an_orphan_for_which_kv_was_waiting_when_it_was_killed()
    {
        await using var cluster = await ApiCluster.StartAsync();
        const string Script = """
            mkfifo errors
            "$@" lock job -- sh -c 'trap "" TERM; sleep 600 & kill -9 $$' 2>errors &
            head -1 errors; kill -9 $!
            """;
        Assert.Contains("The lock is held until", await OutputAsync(cluster, Script));
    }

    /// <summary>The output ends only when the command and its orphan have ended.</summary>
    [LinuxFact]
    public async Task The_guard_ends_the_orphan_of_a_running_command_when_kv_is_killed()
    {
        await using var cluster = await ApiCluster.StartAsync();
        const string Script = """
            "$@" lock job -- sh -c '(sleep 600 &); sleep 4; echo ran; kill -9 $PPID; sleep 600' &
            """;
        Assert.Equal("ran\n", await OutputAsync(cluster, Script));
    }

    [ProgramFact("setsid")]
    public async Task The_guard_ends_a_descendant_in_another_group_when_the_group_of_kv_is_killed()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await File.WriteAllTextAsync(cluster.PathOf("job"), "sleep 4; echo ran; kill -9 -$1; sleep 20; echo unlocked");
        const string Script = "setsid \"$@\" lock job -- sh -c 'timeout 600 sh job $PPID; echo next' 2>/dev/null &";
        Assert.Equal("ran\n", await OutputAsync(cluster, Script));
    }

    [LinuxFact]
    public async Task A_command_that_a_broken_pipe_ends_leaves_no_worker_without_the_lock()
    {
        await using var cluster = await ApiCluster.StartAsync();
        const string Script = "\"$@\" lock job -- sh -c '(sleep 20; echo unlocked) & kill -PIPE $$'; echo $?";
        Assert.Equal("141\n", await OutputAsync(cluster, Script));
    }

    /// <summary>The job keeps replacing its one worker, so every list of its processes is outdated.</summary>
    [LinuxFact]
    public async Task A_lost_lock_also_ends_a_child_that_is_forked_while_the_job_is_killed()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await File.WriteAllTextAsync(cluster.PathOf("job"), """
            trap '' TERM; "$@" del locks/job/holder >/dev/null
            while [ -p f ]; do (read x <f; echo unlocked) & kill -9 $last && wait $last; last=$!; done
            """);
        const string Script = "mkfifo f; \"$@\" lock job -- sh job \"$@\" 2>/dev/null; echo $?; echo 1<>f";
        Assert.Equal("75\n", await OutputAsync(cluster, Script));
    }

    /// <summary>Without its capability to kill, root cannot signal another user's job, as with sudo.</summary>
    [RootFact]
    public async Task A_lost_lock_names_the_processes_that_kv_may_not_end()
    {
        await using var cluster = await ApiCluster.StartAsync();
        const string Script = """
            mkfifo id
            setpriv --bounding-set -kill --inh-caps -kill "$@" lock job -- \
              setpriv --reuid 65534 sh -c 'echo $$; exec sleep 600' >id 2>errors &
            read job <id; "$@" del locks/job/holder >/dev/null
            wait $!; code=$?; kill $job; sed "s/$job/JOB/" errors; echo $code
            """;
        Assert.EndsWith("still run without the lock: JOB.\n75\n", await OutputAsync(cluster, Script));
    }

    [LinuxFact]
    public async Task The_CA_can_come_from_a_pipe()
    {
        await using var cluster = await ApiCluster.StartAsync();
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var now = cluster.Clock.GetUtcNow();
        using var ca = new CertificateRequest("CN=test", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(now, now.AddDays(1));
        await File.WriteAllTextAsync(cluster.PathOf("ca"), ca.ExportCertificatePem());
        Assert.Equal("ran\n", await OutputAsync(cluster, "cat ca | \"$@\" lock job --ca /dev/stdin -- echo ran"));
    }

    /// <summary>In the script, "$@" runs kv: its copy here needs the frameworks of the tests for a lock.</summary>
    private static Process Start(ApiCluster cluster, string script)
    {
        var tests = Path.ChangeExtension(typeof(LockWrappingTests).Assembly.Location, null);
        return PipeTests.Start(cluster.PathOf(""), $"""
            set -- "$(command -v "$0")" exec --runtimeconfig '{tests}.runtimeconfig.json' \
              --depsfile '{tests}.deps.json' "$1"
            {script}
            """);
    }

    private static async Task<string> OutputAsync(ApiCluster cluster, string script)
    {
        using var shell = Start(cluster, script);
        var errors = shell.StandardError.ReadToEndAsync();
        return await shell.StandardOutput.ReadToEndAsync().Soon() + await errors.Soon();
    }
}
