using System.Diagnostics;
using System.Formats.Tar;
using System.IO.Compression;
using System.Reflection.PortableExecutable;
using System.Runtime.InteropServices;
using System.Text.Json;

namespace OrleansKv.Processes;

/// <summary>
/// deploy/README.md, The image. A small program has the node's build files: the node would take minutes to precompile.
/// </summary>
public sealed class ImagePlatformTests : IDisposable
{
    /// <summary>Precompiled code marks its system by an exclusive or with the number of its processor.</summary>
    private const int Linux = 0x7B79;

    private static readonly (string Name, Machine Machine) Other = RuntimeInformation.OSArchitecture == Architecture.X64
        ? ("arm64", Machine.Arm64)
        : ("x64", Machine.Amd64);

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [LongFact]
    public async Task An_image_has_the_code_of_its_platform_and_leaves_that_of_this_machine_alone()
    {
        await File.WriteAllTextAsync(_folder["Program.cs"], "System.Console.Write(42);");
        await File.WriteAllTextAsync(_folder["Small.csproj"], $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <Import Project="{Repository.Root}/src/ReadyToRun.props" />
              <Import Project="{Repository.Root}/src/Silo/Container.props" />
              <PropertyGroup>
                <TargetFramework>net11.0</TargetFramework>
                <OutputType>Exe</OutputType>
                <UseAppHost>false</UseAppHost>
              </PropertyGroup>
              <PropertyGroup Condition="'$(AsOnMacOS)' == 'true'">
                <UseCurrentRuntimeIdentifier>false</UseCurrentRuntimeIdentifier>
                <RuntimeIdentifier>osx-{Other.Name}</RuntimeIdentifier>
              </PropertyGroup>
            </Project>
            """);
        await PublishAsync();
        var own = OwnFiles();
        Assert.Equal(Other.Machine, await MachineOfImageAsync("-r", $"linux-{Other.Name}"));
        Assert.Equal(own, OwnFiles());
        await PublishAsync("--no-build");
        Directory.Delete(_folder["bin"], recursive: true);
        Assert.Equal(Other.Machine, await MachineOfImageAsync("-p:AsOnMacOS=true"));
    }

    private (string, DateTime)[] OwnFiles() =>
    [
        .. Directory.GetFiles(_folder["bin/Release/net11.0"])
            .Concat(Directory.GetFiles(_folder["bin/Release/net11.0/publish"]))
            .Order(StringComparer.Ordinal).Select(file => (file, File.GetLastWriteTimeUtc(file))),
    ];

    private async Task<Machine> MachineOfImageAsync(params string[] options)
    {
        using var from = new BaseImage();
        using var files = new TempFolder();
        await PublishAsync(
        [
            "-t:PublishContainer", $"-p:ContainerArchiveOutputPath={files["image.tar"]}",
            $"-p:ContainerBaseImage={from.Name}", .. options,
        ]);
        await TarFile.ExtractToDirectoryAsync(files["image.tar"], files.Path, overwriteFiles: false);
        using var manifest = JsonDocument.Parse(await File.ReadAllTextAsync(files["manifest.json"]));
        var layer = files[$"{manifest.RootElement[0].GetProperty("Layers").EnumerateArray().Last()}"];
        await using (var zip = new GZipStream(File.OpenRead(layer), CompressionMode.Decompress))
            await TarFile.ExtractToDirectoryAsync(zip, files.Path, overwriteFiles: true);
        using var assembly = new PEReader(File.OpenRead(files["app/Small.dll"]));
        return (Machine)((int)assembly.PEHeaders.CoffHeader.Machine ^ Linux);
    }

    private async Task PublishAsync(params string[] options)
    {
        var start = new ProcessStartInfo("dotnet", ["publish", "-c", "Release", "-m:1", "-v", "quiet", .. options])
        {
            WorkingDirectory = _folder.Path,
            Environment = { ["MSBUILDDISABLENODEREUSE"] = "1" },
        };
        var run = await ProgramRun.EndAsync(start, within: TimeSpan.FromMinutes(15));
        Assert.True(run.Code == 0, $"{run}");
    }
}
