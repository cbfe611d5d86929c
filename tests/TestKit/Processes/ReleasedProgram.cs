using System.Diagnostics;
using OrleansKv.Client;

namespace OrleansKv.TestKit.Processes;

/// <summary>The node, kv and the samples, as they are today or were at a released commit.</summary>
/// <param name="HttpSample">Null for today's client, which runs in this process.</param>
public sealed record ReleasedProgram(string Node, string Command, string? HttpSample, string OrleansSample)
{
    /// <summary>The commits of 0.1 to 0.6. docs/storage.md has the same list.</summary>
    public const string
        Sqlite = "3b0a229", Level1 = "b1d9c69", Level2 = "f25ee63f", Level3 = "4df91d9d", Level4 = "39e99fdf",
        Level5 = "048ced1d";

    /// <summary>The commits of 0.7 to 1.0, which have the same feature level as 0.6.</summary>
    public const string Release07 = "4918ab9e", Release08 = "2702c442", Release09 = "8dc96f0a", Release10 = "1430d40b";

    private static readonly TimeSpan LongestBuild = TimeSpan.FromMinutes(15);

    private static readonly string[] Projects = ["src/Silo", "src/Cli", "samples/HttpClient", "samples/OrleansClient"];

    /// <summary>The commits of all releases since 0.2, whose stores are opened as they are.</summary>
    public static TheoryData<string> Commits =>
        [Level1, Level2, Level3, Level4, Level5, Release07, Release08, Release09, Release10];

    public static ReleasedProgram Today { get; } = new(
        Repository.Node, Repository.Command, null, Repository.Sample("OrleansClient", "OrleansKv.OrleansClient.dll"));

    public static string SourcesOf(string commit) => Path.Combine(Repository.Root, "obj", "released", commit);

    /// <summary>Builds the commit in obj/released, unless an earlier run has.</summary>
    public static async Task<ReleasedProgram> BuildAsync(string commit)
    {
        var sources = SourcesOf(commit);
        if (!File.Exists(Path.Combine(sources, "built"))) await BuildAsync(commit, sources);
        string Built(int project, string file) => Path.Combine(sources, Projects[project], "bin/Debug/net10.0", file);
        return new(
            Built(0, "OrleansKv.Silo.dll"), Built(1, "kv.dll"), Built(2, "OrleansKv.HttpSample.dll"),
            Built(3, "OrleansKv.OrleansClient.dll"));
    }

    /// <summary>Builds Upgrades/ReleasedClient against the clients of a commit that has been built.</summary>
    /// <returns>The path of the program.</returns>
    public static async Task<string> BuildTourAsync(string commit)
    {
        var folder = Directory.CreateDirectory(Path.Combine(SourcesOf(commit), "samples", "Tour")).FullName;
        await File.WriteAllTextAsync(Path.Combine(folder, "Tour.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <UseAppHost>false</UseAppHost>
              </PropertyGroup>
              <ItemGroup>
                <Compile Include="{Repository.Root}/tests/Process.Tests/Upgrades/ReleasedClient/*.cs" />
                <ProjectReference Include="../../src/Client.Orleans/Client.Orleans.csproj" />
              </ItemGroup>
            </Project>
            """);
        await CompileAsync(folder);
        return Path.Combine(folder, "bin/Debug/net10.0/OrleansKv.Tour.dll");
    }

    /// <summary>Builds samples/Bank of a release that has it.</summary>
    /// <returns>The path of the program.</returns>
    public static async Task<string> BuildBankAsync(string commit)
    {
        await BuildAsync(commit);
        var folder = Path.Combine(SourcesOf(commit), "samples", "Bank");
        await CompileAsync(folder);
        return Path.Combine(folder, "bin/Debug/net10.0/OrleansKv.Bank.dll");
    }

    /// <summary>Runs its kv, which starts its nodes.</summary>
    public Task<ProgramRun> TryKvAsync(string home, string words, string input = "") => ProgramRun.EndAsync(
        new("dotnet", [Command, .. words.Split(' ')]) { Environment = { ["KV_HOME"] = home, ["KV_NODE_DLL"] = Node } },
        input, TimeSpan.FromMinutes(5));

    /// <returns>What it printed.</returns>
    public async Task<string> KvAsync(string home, string words, string input = "") =>
        Succeeded(await TryKvAsync(home, words, input));

    /// <summary>Typed calls, a condition, a counter, and a time to live.</summary>
    public async Task TourAsync(IEnumerable<string> addresses)
    {
        if (HttpSample is not null)
        {
            var printed = Succeeded(await ProgramRun.DotnetAsync(HttpSample, addresses));
            Assert.EndsWith("cached: ada\nremoved: (none)", printed, StringComparison.Ordinal);
            return;
        }
        var (options, key) = (new OrleansKvHttpOptions(), $"tour/{Guid.NewGuid():N}");
        foreach (var node in addresses) options.Nodes.Add(node);
        using var store = new HttpKeyValueClient(options);
        var revision = await store.SetAsync(key, 1);
        await store.UpdateAsync<int>(key, number => number + 1);
        await Assert.ThrowsAsync<ConditionFailedException>(() => store.SetAsync(key, 0, ifRevision: revision));
        Assert.Equal(3, await store.IncrementAsync(key));
        await store.TouchAsync(key, TimeSpan.FromHours(1));
        Assert.NotNull((await store.FindAsync<int>(key))?.ExpiresAt);
        Assert.True(await store.DeleteAsync(key));
    }

    /// <summary>A command through an Orleans client, which finds the gateways in the membership file.</summary>
    public async Task<string> OverOrleansAsync(string home, string words) => Succeeded(await ProgramRun.DotnetAsync(
        OrleansSample,
        ["System.Data.SQLite", $"Data Source={Path.Combine(home, "membership.db")}", .. words.Split(' ')]));

    private static string Succeeded(ProgramRun run)
    {
        Assert.True(run.Code == 0, $"{run}");
        return run.Output;
    }

    private static async Task BuildAsync(string commit, string sources)
    {
        if (Directory.Exists(sources)) Directory.Delete(sources, recursive: true);
        // A clone of its own: a work tree would stay registered in the repository when obj is deleted.
        await RunAsync("git", "clone", "--quiet", "--no-checkout", Repository.Root, sources);
        await RunAsync("git", "-C", sources, "checkout", "--quiet", commit);
        // Releases after 0.6 have no sample of the HTTP client, so the sample of 0.6 is built against their client.
        if (!Directory.Exists(Path.Combine(sources, "samples/HttpClient")))
            await RunAsync("git", "-C", sources, "checkout", "--quiet", Level5, "--", "samples/HttpClient");
        // Releases before 2.0 were made for .NET 10. They keep that target, but use this machine's SDK and runtime.
        File.Delete(Path.Combine(sources, "global.json"));
        var solution = Path.Combine(sources, "released.slnx");
        var projects = Projects.Select(project => $"<Project Path='{project}/{Path.GetFileName(project)}.csproj' />");
        await File.WriteAllTextAsync(solution, $"<Solution>{string.Concat(projects)}</Solution>");
        await CompileAsync(solution);
        await File.WriteAllTextAsync(Path.Combine(sources, "built"), "");
    }

    // The first release asks for a version of Orleans that is no longer served.
    private static Task CompileAsync(string project) => RunAsync(
        "dotnet", "build", project, "-v", "quiet", "--nologo", "-p:OrleansVersion=10.4.2", "-p:NuGetAudit=false",
        "-p:RunAnalyzers=false", "-p:EnforceCodeStyleInBuild=false", "-p:TreatWarningsAsErrors=false",
        "-p:RollForward=Major");

    private static async Task RunAsync(string program, params string[] arguments) =>
        Succeeded(await ProgramRun.EndAsync(new ProcessStartInfo(program, arguments), within: LongestBuild));
}
