using OrleansKv.TestKit.Processes;

namespace OrleansKv.Providers.Tests.Embedded;

/// <summary>A new application outside the repository, from the packages, with nothing else running.</summary>
public sealed class PackedApplicationTests
{
    private const string Version = "0.0.1-packed";

    private const string Project = $"""
        <Project Sdk="Microsoft.NET.Sdk">
          <PropertyGroup>
            <OutputType>Exe</OutputType>
            <TargetFramework>net10.0</TargetFramework>
            <ImplicitUsings>enable</ImplicitUsings>
            <UseAppHost>false</UseAppHost>
            <RestorePackagesPath>../restored</RestorePackagesPath>
            <NuGetAudit>false</NuGetAudit>
          </PropertyGroup>
          <ItemGroup>
            <PackageReference Include="OrleansKv.Orleans.Embedded" Version="{Version}" />
            <PackageReference Include="OrleansKv.Orleans.Streaming" Version="{Version}" />
          </ItemGroup>
        </Project>
        """;

    private const string Program = """
        using System.Net;
        using Microsoft.Extensions.DependencyInjection;
        using Microsoft.Extensions.Hosting;
        using Orleans.Streams;

        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.UseOrleans(silo => silo.ConfigureEndpoints(IPAddress.Loopback, int.Parse(args[0]), 0).UseOrleansKv(o =>
        {
            o.Nodes.Add(args[1]);
            o.DataFolder = args[2];
        }).AddOrleansKvStreams("events"));
        using var host = builder.Build();
        await host.StartAsync();
        var client = host.Services.GetRequiredService<IClusterClient>();
        var starts = new Log(await client.GetGrain<IStarts>(0).CountAsync());
        var stream = client.GetStreamProvider("events").GetStream<int>("starts", 0);
        await stream.OnNextAsync(starts.Count);
        var subscription = await stream.SubscribeAsync(starts, StreamSubscriptionStartPosition.EarliestAvailable);
        Console.WriteLine(await starts.Task);
        await subscription.UnsubscribeAsync();
        await host.StopAsync();

        public class Log(int count) : TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously),
            IAsyncObserver<int>
        {
            private readonly List<int> _seen = [];

            public int Count => count;

            public async Task OnNextAsync(int item, StreamSequenceToken token)
            {
                _seen.Add(item);
                if (item == count) SetResult(string.Join(' ', _seen));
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

    [LongFact]
    public async Task It_keeps_state_and_events_over_a_restart_and_cannot_compile_against_the_replica()
    {
        using var folder = new TempFolder();
        foreach (var project in new[] { "Core", "Client", "Orleans", "Orleans.Embedded", "Orleans.Streaming" })
            await OkAsync(
                "pack", Path.Combine(Repository.Root, "src", project), "--no-build", "-c", Configuration, "-o",
                folder["packed"], $"-p:MinVerVersionOverride={Version}", $"-p:Version={Version}");
        var source = Directory.CreateDirectory(folder["shop"]).FullName;
        await File.WriteAllTextAsync(Path.Combine(source, "shop.csproj"), Project);
        await File.WriteAllTextAsync(Path.Combine(source, "Program.cs"), Program);
        await File.WriteAllTextAsync(Path.Combine(source, "nuget.config"), Sources(folder["packed"]));
        await OkAsync("build", source, "-o", folder["out"]);
        string[] start = [Path.Combine(folder["out"], "shop.dll"), $"{FreePorts.Next()}", FreePorts.NextAddress()];
        Assert.Equal("1", await OkAsync([.. start, folder["data"]]));
        Assert.Equal("1 2", await OkAsync([.. start, folder["data"]]));

        await File.WriteAllTextAsync(
            Path.Combine(source, "Inside.cs"), "record Inside(OrleansKv.Replication.ReplicaHost Host);");
        Assert.Contains("CS0234", (await RunAsync("build", source, "--no-restore", "-o", folder["out"])).Output);
    }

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
            Environment = { ["MSBUILDDISABLENODEREUSE"] = "1", ["UseSharedCompilation"] = "false" },
        },
        within: 3 * Poll.Patience);

    private static async Task<string> OkAsync(params string[] arguments)
    {
        var run = await RunAsync(arguments);
        Assert.True(run.Code == 0, $"{string.Join(' ', arguments)}: {run}");
        return run.Output;
    }
}
