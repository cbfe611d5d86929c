using System.Diagnostics;

namespace OrleansKv.Processes;

/// <summary>Root runs kv on the cluster of the user nobody.</summary>
public sealed class SudoTests : IDisposable
{
    private readonly TempFolder _folder = new();

    private string Home => _folder["home"];

    public void Dispose() => _folder.Dispose();

    [RootFact]
    public async Task Renewed_certificates_keep_their_owner_and_a_file_of_root_is_named()
    {
        await InstallAsync();
        await File.WriteAllTextAsync($"{Home}/cluster.json", """{"nodes":["127.0.0.1"],"tls":{"cluster":"test"}}""");
        Succeeded(await AsUserAsync("certs create"));
        await ShellAsync("chmod 644 home/certs/A.*");
        Succeeded(await KvCommand.RunAsync(Home, "certs renew"));
        Assert.Equal("nobody 644\nnobody 600", await ShellAsync("stat -c '%U %a' home/certs/A.*"));

        await ShellAsync("chown root home/certs/ca.key");
        Assert.Contains("ca.key belongs to the user root, not to nobody", (await AsUserAsync("certs renew")).Error);
    }

    [RootFact]
    public async Task The_user_is_told_that_root_has_the_nodes_and_their_files()
    {
        await InstallAsync();
        try
        {
            var up = $"up --detach --standalone --nodes 1 --ports {FreePorts.NextCluster()}";
            Succeeded(await KvCommand.RunAsync(Home, up));
            await FailsAsync("down", "lock belongs to the user root");
            await ShellAsync("chown nobody home/lock home/standalone");
            await FailsAsync("down", "was started by the user root");
            Succeeded(await KvCommand.RunAsync(Home, "down"));

            await FailsAsync("up --detach", "A.log belongs to the user root");
            await ShellAsync("chown nobody home/A.log");
            await FailsAsync("up --detach", "home/A belongs to the user root");
            await ShellAsync("chown -R nobody home; chown root home/A/store/*; chmod 600 home/A/store/*");
            await FailsAsync("up --detach", "belongs to the user root");
        }
        finally
        {
            await KvCommand.RunAsync(Home, "down");
        }
    }

    private static string Succeeded(ProgramRun run)
    {
        Assert.True(run.Code == 0, $"{run}");
        return run.Output;
    }

    /// <summary>Copies the programs, because the user may be unable to read the repository.</summary>
    private Task<string> InstallAsync() => ShellAsync($"""
        cp -r '{Path.GetDirectoryName(Repository.Command)}' kv
        cp -r '{Path.GetDirectoryName(Repository.Node)}' node
        chmod -R a+rX .
        install -d -o nobody home
        """);

    private async Task FailsAsync(string words, string message)
    {
        var run = await AsUserAsync(words);
        Assert.True(run.Code != 0 && $"{run}".Contains(message, StringComparison.Ordinal), $"{run}");
    }

    private Task<ProgramRun> AsUserAsync(string words) => ProgramRun.EndAsync(
        new ProcessStartInfo("setpriv", $"--reuid=65534 --regid=65534 --clear-groups dotnet kv/kv.dll {words}")
        {
            WorkingDirectory = _folder.Path,
            Environment = { ["HOME"] = Home, ["KV_HOME"] = Home, ["KV_NODE_DLL"] = _folder["node/OrleansKv.Silo.dll"] },
        });

    private async Task<string> ShellAsync(string script) =>
        Succeeded(await ProgramRun.EndAsync(new("sh", ["-ec", script]) { WorkingDirectory = _folder.Path }));
}
