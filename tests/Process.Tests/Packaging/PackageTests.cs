using System.IO.Compression;
using System.Reflection.PortableExecutable;
using System.Text.Json;

namespace OrleansKv.Processes;

/// <summary>What ./pack.sh makes, used without the repository.</summary>
[Tier(2)]
[Trait("Part", "packages")]
public sealed class PackageTests(InstalledTool tool) : IClassFixture<InstalledTool>
{
    private const string Project = """
        <Project Sdk="Microsoft.NET.Sdk">
          <PropertyGroup>
            <OutputType>Exe</OutputType>
            <TargetFramework>net11.0</TargetFramework>
            <ImplicitUsings>enable</ImplicitUsings>
            <UseAppHost>false</UseAppHost>
            <RestorePackagesPath>packages</RestorePackagesPath>
            <NuGetAudit>false</NuGetAudit>
          </PropertyGroup>
          <ItemGroup>
            <PackageReference Include="OrleansKv.Client" Version="VERSION" />
          </ItemGroup>
        </Project>
        """;

    private const string Program = """
        using OrleansKv.Client;

        using var store = new HttpKeyValueClient(new() { Nodes = { args[0] } });
        await store.SetAsync("cart", new Cart("ada", ["tea"]));
        Console.WriteLine((await store.GetAsync<Cart>("cart"))!.Owner + " " + await store.GetStringAsync("greeting"));

        record Cart(string Owner, string[] Items);
        """;

    // What the packages depend on was restored for this build.
    private const string Sources = """
        <configuration>
          <packageSources><clear /><add key="packed" value="FOLDER" /></packageSources>
          <fallbackPackageFolders><clear /><add key="restored" value="RESTORED" /></fallbackPackageFolders>
        </configuration>
        """;

    [Fact]
    public async Task The_installed_tool_runs_nodes_from_an_empty_folder_and_survives_the_loss_of_one()
    {
        Assert.Equal(InstalledTool.Version, await tool.KvAsync("--version"));
        await tool.KvAsync("set", "kept", "by the tool");
        await tool.KvAsync("server", "kill", "A");
        Assert.Equal("by the tool", await tool.KvAsync("get", "kept"));
        await tool.KvAsync("server", "start", "A");
        Assert.Equal("by the tool", await tool.KvAsync("get", "kept", "--server", "A"));
        Assert.Empty(Directory.EnumerateFileSystemEntries(tool.Work));
    }

    [Fact]
    public async Task The_tool_and_the_archive_have_the_notices_of_their_libraries()
    {
        foreach (var kv in new[] { InstalledKv.Tool, InstalledKv.Archive })
        {
            var folder = Path.GetDirectoryName(await kv.Program)!;
            var programs = Directory.GetFiles(folder, "*.runtimeconfig.json", SearchOption.AllDirectories);
            Assert.NotEmpty(programs);
            Assert.All(programs, program => Assert.Contains(
                "RocksDB", File.ReadAllText(Path.Combine(Path.GetDirectoryName(program)!, "THIRD-PARTY-NOTICES.txt"))));
        }
    }

    [Fact]
    public async Task The_tool_and_the_archive_are_precompiled()
    {
        foreach (var kv in new[] { InstalledKv.Tool, InstalledKv.Archive })
            foreach (var name in new[] { "kv.dll", "OrleansKv.Replication.dll", "Orleans.Runtime.dll" })
            {
                var folder = Path.GetDirectoryName(await kv.Program)!;
                var file = Directory.EnumerateFiles(folder, name, SearchOption.AllDirectories).First();
                using var assembly = new PEReader(File.OpenRead(file));
                Assert.True(assembly.PEHeaders.CorHeader!.ManagedNativeHeaderDirectory.Size > 0, file);
            }
    }

    [LongFact]
    public async Task A_program_is_built_from_the_packages_alone_and_uses_the_store()
    {
        await tool.OkAsync(
            Path.Combine(Repository.Root, "pack.sh"), Repository.Root, "--built", tool.Packages, InstalledTool.Version);
        foreach (var file in Directory.GetFiles(tool.Packages, "*.nupkg")) CheckContent(file);
        var folder = Directory.CreateDirectory(Path.Combine(tool.UserHome, "consumer")).FullName;
        WriteProgram(folder);
        await tool.OkAsync("dotnet", folder, "build", "-c", "Release", "-o", "out", "-v", "quiet");
        await tool.KvAsync("set", "greeting", "hello");
        using var status = JsonDocument.Parse(await tool.KvAsync("status", "A", "--json"));
        var address = status.RootElement[0].GetProperty("url").GetString()!;
        Assert.Equal("ada hello", await tool.OkAsync("dotnet", folder, "out/consumer.dll", address));
    }

    private static void CheckContent(string package)
    {
        using var zip = ZipFile.OpenRead(package);
        var files = zip.Entries.Select(entry => entry.FullName).ToArray();
        var name = Path.GetFileName(package).Replace($".{InstalledTool.Version}.nupkg", "", StringComparison.Ordinal);
        foreach (var file in new[] { "README.md", "icon.png", "LICENSE" }) Assert.Contains(file, files);
        if (name.StartsWith("OrleansKv.Tool", StringComparison.Ordinal)) return;
        Assert.Contains($"lib/net11.0/{name}.xml", files);
        Assert.True(File.Exists(Path.ChangeExtension(package, "snupkg")), $"{name} has no symbols.");
    }

    internal static void WriteSources(string folder, string packages)
    {
        var restored = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
            ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");
        File.WriteAllText(Path.Combine(folder, "nuget.config"), Sources
            .Replace("FOLDER", packages, StringComparison.Ordinal)
            .Replace("RESTORED", restored, StringComparison.Ordinal));
    }

    private void WriteProgram(string folder)
    {
        void Write(string name, string text) => File.WriteAllText(Path.Combine(folder, name), text);
        Write("consumer.csproj", Project.Replace("VERSION", InstalledTool.Version, StringComparison.Ordinal));
        Write("Program.cs", Program);
        WriteSources(folder, tool.Packages);
    }
}
