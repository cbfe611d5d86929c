using System.Diagnostics;
using System.Text.RegularExpressions;

namespace OrleansKv.Processes;

/// <summary>One process of nginx with deploy/nginx/nginx.conf, on a free port of the loopback.</summary>
internal sealed class Nginx : IDisposable
{
    private static readonly string[] TemporaryFiles = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];

    private readonly TempFolder _folder = new();
    private readonly Process _process;

    private Nginx(IEnumerable<string> nodes, Func<string, string> edit)
    {
        var addresses = new Queue<string>(nodes);
        var text = edit(File.ReadAllText(Path.Combine(Repository.Root, "deploy", "nginx", "nginx.conf")));
        text = Regex.Replace(text, @"(?<=server )127\S+", _ => addresses.Dequeue());
        text = Regex.Replace(text, "(?<=listen )[0-9.:]+", Address);
        var files = string.Concat(TemporaryFiles.Select(kind => $"{kind}_temp_path {kind}; "));
        File.WriteAllText(_folder["nginx.conf"], text.Replace("\nhttp {", $"\nhttp {{ access_log off; {files}"));
        const string Alone = "daemon off; master_process off; pid pid;";
        _process = Process.Start("nginx", ["-p", _folder.Path, "-c", "nginx.conf", "-e", _folder["log"], "-g", Alone]);
        Reaper.Watch(_process.Id);
    }

    public string Address { get; } = FreePorts.NextAddress();

    /// <param name="edit">Changes the text of the configuration.</param>
    public static async Task<Nginx> StartAsync(IEnumerable<string> nodes, Func<string, string>? edit = null)
    {
        var nginx = new Nginx(nodes, edit ?? (text => text));
        await Poll.UntilAsync("nginx listens", () => File.Exists(nginx._folder["pid"]) || nginx._process.HasExited);
        Assert.False(nginx._process.HasExited, await File.ReadAllTextAsync(nginx._folder["log"]));
        return nginx;
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        Reaper.Forget(_process.Id);
        _process.Dispose();
        _folder.Dispose();
    }
}
