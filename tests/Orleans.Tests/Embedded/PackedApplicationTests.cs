using System.Diagnostics;
using System.Text.RegularExpressions;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Providers.Tests.Embedded;

/// <summary>
/// A new application outside the repository, from the packages, with nothing else running. It takes the steps of
/// docs/orleans-apps.md.
/// </summary>
public sealed class PackedApplicationTests
{
    private const string Version = "0.0.1-packed";

    private const string Project = $"""
        <Project Sdk="Microsoft.NET.Sdk">
          <PropertyGroup>
            <OutputType>Exe</OutputType>
            <TargetFramework>net11.0</TargetFramework>
            <ImplicitUsings>enable</ImplicitUsings>
            <UseAppHost>false</UseAppHost>
            <RestorePackagesPath>../restored</RestorePackagesPath>
            <NuGetAudit>false</NuGetAudit>
          </PropertyGroup>
          <ItemGroup>
            <PackageReference Include="OrleansKv.Orleans.Embedded" Version="{Version}" />
            <PackageReference Include="OrleansKv.Orleans.Streaming" Version="{Version}" />
            <PackageReference Include="OrleansKv.Orleans.TestingHost" Version="{Version}" />
          </ItemGroup>
        </Project>
        """;

    private const string Program = """
        using Microsoft.Extensions.DependencyInjection;
        using Microsoft.Extensions.Hosting;
        using Orleans.Streams;
        using Orleans.TestingHost;
        using OrleansKv.Embedded;

        if (args is ["test"])
        {
            await using var cluster = new InProcessTestClusterBuilder(2).UseOrleansKv()
                .ConfigureSilo((_, silo) => silo.AddOrleansKvStreams("events"))
                .ConfigureClient(client => client.AddOrleansKvStreams("events")).Build();
            await cluster.DeployAsync();
            Console.WriteLine(await VisitAsync(cluster.Client));
            return;
        }
        var builder = Host.CreateEmptyApplicationBuilder(new() { Args = args });
        using var host = builder.UseOrleans().Build();
        await host.StartAsync();
        if (builder.Configuration["Backup"] is { } file)
        {
            var seen = await VisitAsync(host.Services.GetRequiredService<IClusterClient>());
            await host.Services.GetRequiredService<IOrleansKvBackups>().WriteFileAsync(file);
            Console.WriteLine(seen);
        }
        await host.WaitForShutdownAsync();

        static async Task<string> VisitAsync(IClusterClient client)
        {
            var starts = new Log(await client.GetGrain<IStarts>(0).CountAsync());
            var stream = client.GetStreamProvider("events").GetStream<int>("starts", 0);
            await stream.OnNextAsync(starts.Count);
            var subscription = await stream.SubscribeAsync(starts, StreamSubscriptionStartPosition.EarliestAvailable);
            var seen = await starts.Task;
            await subscription.UnsubscribeAsync();
            return seen;
        }

        public class Log(int count) : TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously),
            IAsyncObserver<int>
        {
            private readonly List<int> _seen = [];

            public int Count => count;

            public async Task OnNextAsync(int item, StreamSequenceToken token)
            {
                _seen.Add(item);
                if (item == count) TrySetResult(string.Join(' ', _seen.Distinct()));
            }

            public async Task OnErrorAsync(Exception error) => SetException(error);
        }

        public interface IStarts : IGrainWithIntegerKey
        {
            Task<int> CountAsync();
        }

        public class Starts([PersistentState("starts")] IPersistentState<List<string>> starts) : Grain, IStarts
        {
            public async Task<int> CountAsync()
            {
                starts.State.Add("start");
                await starts.WriteStateAsync();
                return starts.State.Count;
            }
        }
        """;

    private static readonly string Configuration = new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name;

    /// <summary>As a reader copies it: only the references to projects become references to packages.</summary>
    [Fact, Tier(2)]
    public async Task The_shop_sample_passes_its_fault_tests()
    {
        using var folder = new TempFolder();
        await PackAsync(folder["packed"]);
        foreach (var project in new[] { "Shop", "Shop.Tests" })
            foreach (var file in Directory.GetFiles(Path.Combine(Repository.Root, "samples", project)))
                await File.WriteAllTextAsync(
                    Path.Combine(Directory.CreateDirectory(folder[project]).FullName, Path.GetFileName(file)),
                    Regex.Replace(
                        await File.ReadAllTextAsync(file),
                        @"<ProjectReference Include=""\.\./\.\./src/.*/([^/]+)\.csproj.*",
                        $"""<PackageReference Include="OrleansKv.$1" VersionOverride="{Version}" />"""));
        File.Copy(Path.Combine(Repository.Root, "Directory.Packages.props"), folder["Directory.Packages.props"]);
        await File.WriteAllTextAsync(folder["nuget.config"], Sources(folder["packed"]));
        await File.WriteAllTextAsync(folder["Directory.Build.props"], """
            <Project>
              <PropertyGroup>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <Nullable>enable</Nullable>
                <RestorePackagesPath>../restored</RestorePackagesPath>
                <NuGetAudit>false</NuGetAudit>
              </PropertyGroup>
            </Project>
            """);

        Assert.Matches("Failed: +0, Passed: +5,", await OkAsync("test", folder["Shop.Tests"]));
    }

    [LongFact]
    public async Task It_is_tested_grows_to_three_silos_is_restored_and_cannot_compile_against_the_replica()
    {
        using var folder = new TempFolder();
        await PackAsync(folder["packed"]);
        var source = Directory.CreateDirectory(folder["shop"]).FullName;
        await File.WriteAllTextAsync(Path.Combine(source, "shop.csproj"), Project);
        await File.WriteAllTextAsync(Path.Combine(source, "Program.cs"), Program);
        await File.WriteAllTextAsync(Path.Combine(source, "nuget.config"), Sources(folder["packed"]));
        await OkAsync("build", source, "-o", folder["out"]);
        var program = Path.Combine(folder["out"], "shop.dll");
        Assert.EndsWith("1", await OkAsync(program, "test"));
        string[] nodes = [FreePorts.NextAddress(), FreePorts.NextAddress(), FreePorts.NextAddress()];
        Assert.Equal("1", await VisitAsync(1, "data"));
        Assert.Equal("1 2", await VisitAsync(3, "data", $"--Orleans:Clustering:Joining={nodes[1]},{nodes[2]}"));
        var backup = folder["data.backup"];
        Assert.Equal("1 2 3", await VisitAsync(3, "empty", $"--Orleans:Clustering:RestoreFrom={backup}"));

        await File.WriteAllTextAsync(
            Path.Combine(source, "Inside.cs"), "record Inside(OrleansKv.Replication.ReplicaHost Host);");
        Assert.Contains("CS0234", (await RunAsync("build", source, "--no-restore", "-o", folder["out"])).Output);

        // The first silo adds an event, reads all of them and writes a backup. Then all silos are killed.
        async Task<string> VisitAsync(int count, string data, params string[] more)
        {
            var silos = nodes[..count].Select((self, number) => new NodeProcess(
                new("dotnet", [
                    program, .. Settings(nodes[..count], self, folder[$"{data}-{number}"]), .. more,
                    .. number == 0 ? [$"--Backup={folder[$"{data}.backup"]}"] : Array.Empty<string>(),
                ]),
                start => Process.Start(start)!)).ToList();
            try
            {
                await Poll.UntilAsync(
                    "the first silo has its events", () => silos[0].Output.Count > 0 || silos.Any(s => s.HasExited),
                    4 * Poll.Patience);
                return string.Join('\n', silos[0].Output.Concat(silos.SelectMany(silo => silo.Errors)));
            }
            finally
            {
                await Task.WhenAll(silos.Select(silo => silo.KillAsync()));
                silos.ForEach(silo => silo.Dispose());
            }
        }
    }

    private static Task<string> PackAsync(string folder) => OkAsync(
        "pack", Path.Combine(Repository.Root, "src", "Clients.slnx"), "--no-build", "-c", Configuration, "-o", folder,
        $"-p:Version={Version}");

    private static string[] Settings(string[] nodes, string self, string data) =>
    [
        "--Orleans:ServiceId=shop", "--Orleans:ClusterId=production",
        "--Orleans:Endpoints:AdvertisedIPAddress=127.0.0.1", $"--Orleans:Endpoints:SiloPort={FreePorts.Next()}",
        "--Orleans:Endpoints:GatewayPort=0", "--Orleans:Streaming:events:ProviderType=OrleansKv",
        "--Orleans:Clustering:ProviderType=OrleansKvEmbedded", $"--Orleans:Clustering:Nodes={string.Join(',', nodes)}",
        $"--Orleans:Clustering:Self={self}", $"--Orleans:Clustering:DataFolder={data}",
    ];

    /// <summary>What the packages depend on was restored for this build.</summary>
    private static string Sources(string packed)
    {
        var restored = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
            ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");
        return $"""
            <configuration>
              <packageSources><clear /><add key="packed" value="{packed}" /></packageSources>
              <fallbackPackageFolders><clear /><add key="restored" value="{restored}" /></fallbackPackageFolders>
            </configuration>
            """;
    }

    private static Task<ProgramRun> RunAsync(params string[] arguments) => ProgramRun.EndAsync(
        new("dotnet", arguments)
        {
            // A build server that stays would keep the output open.
            Environment = { ["MSBUILDDISABLENODEREUSE"] = "1" },
        },
        within: 3 * Poll.Patience);

    private static async Task<string> OkAsync(params string[] arguments)
    {
        var run = await RunAsync(arguments);
        Assert.True(run.Code == 0, $"{string.Join(' ', arguments)}: {run}");
        return run.Output;
    }
}
