using System.Diagnostics;
using System.Formats.Tar;
using System.IO.Compression;
using System.Text.Json;

namespace OrleansKv.Processes;

/// <summary>
/// The commands that publish the programs, in this repository: what is built already is not built again.
/// CloneTests runs them, and pack.sh, in a new clone.
/// </summary>
[Tier(2)]
public sealed class PublishTests : IDisposable
{
    private readonly string _folder = Directory.CreateDirectory(
        Path.Combine(Reaper.Folder, Guid.NewGuid().ToString("N"))).FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task The_command_line_is_published()
    {
        await PublishAsync("src/Clients/Cli");
        Assert.Equal(0, (await ProgramRun.DotnetAsync(Path.Combine(_folder, "programs", "kv.dll"), ["--help"])).Code);
    }

    /// <remarks>deploy/README.md, The image.</remarks>
    [Fact]
    public async Task The_image_starts_the_node_as_a_user_without_privileges()
    {
        using var from = new BaseImage();
        var archive = Path.Combine(_folder, "orleanskv.tar.gz");
        await PublishAsync(
            "src/Silo", "-t:PublishContainer", $"-p:ContainerArchiveOutputPath={archive}",
            $"-p:ContainerBaseImage={from.Name}");
        var files = Directory.CreateDirectory(Path.Combine(_folder, "image")).FullName;
        await TarFile.ExtractToDirectoryAsync(archive, files, overwriteFiles: false);
        using var manifest = JsonDocument.Parse(File.ReadAllText(Path.Combine(files, "manifest.json")));
        var image = manifest.RootElement[0];
        var description = Path.Combine(files, image.GetProperty("Config").GetString()!);
        using var text = JsonDocument.Parse(File.ReadAllText(description));
        var config = text.RootElement.GetProperty("config");
        Assert.Equal("1654", config.GetProperty("User").GetString());
        Assert.Contains("ORLEANSKV_DATA=/home/app/store", Texts(config, "Env"));
        string[] command = [.. Texts(config, "Entrypoint"), .. Texts(config, "Cmd")];
        Assert.Equal(["dotnet", "/app/OrleansKv.Silo.dll"], command);

        var layer = Path.Combine(files, Texts(image, "Layers")[^1]);
        await using (var zip = new GZipStream(File.OpenRead(layer), CompressionMode.Decompress))
            await TarFile.ExtractToDirectoryAsync(zip, files, overwriteFiles: true);
        Assert.True(File.Exists(Path.Combine(files, "app", "THIRD-PARTY-NOTICES.txt")));
        var check = await ProgramRun.DotnetAsync(files + command[1], ["--check", "--config", Cluster()]);
        Assert.True(check.Code == 0, $"{check}");
    }

    private string Cluster()
    {
        const string alone =
            """{ "nodes": { "A": { "http": "127.0.0.1:3000", "peer": "127.0.0.1:3100" } }, "membership": "none" }""";
        var file = Path.Combine(_folder, "cluster.json");
        File.WriteAllText(file, alone);
        return file;
    }

    private async Task PublishAsync(string project, params string[] options)
    {
        var start = new ProcessStartInfo(
            "dotnet",
            // Not into the folder of the build, from which other tests start the programs.
            [
                "publish", project, "-c", "Release", "-m:1", "-v", "quiet", "-o", Path.Combine(_folder, "programs"),
                .. options,
            ])
        {
            WorkingDirectory = Repository.Root,
            // Build servers would outlive the run and keep its output open.
            Environment = { ["MSBUILDDISABLENODEREUSE"] = "1" },
        };
        var run = await ProgramRun.EndAsync(start, within: TimeSpan.FromMinutes(15));
        Assert.True(run.Code == 0, $"dotnet {string.Join(' ', start.ArgumentList)} ended with {run}");
    }

    private static string[] Texts(JsonElement parent, string name) =>
        parent.TryGetProperty(name, out var list) && list.ValueKind == JsonValueKind.Array
            ? [.. list.EnumerateArray().Select(item => item.GetString()!)]
            : [];
}
