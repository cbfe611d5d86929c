using System.Diagnostics;
using System.Text.Json;

namespace OrleansKv.Processes;

/// <summary>A client that Kiota generates from a node's OpenAPI document calls every operation in it.</summary>
[Tier(2)]
public sealed class GeneratedClientTests : IAsyncLifetime
{
    private const string KiotaVersion = "1.38.0";

    private const string Project = """
        <Project Sdk="Microsoft.NET.Sdk">
          <PropertyGroup>
            <OutputType>Exe</OutputType>
            <TargetFramework>net11.0</TargetFramework>
            <ImplicitUsings>enable</ImplicitUsings>
            <RunAnalyzers>false</RunAnalyzers>
            <NuGetAudit>false</NuGetAudit>
          </PropertyGroup>
          <ItemGroup>
            <PackageReference Include="Microsoft.Kiota.Bundle" Version="2.1.2" />
          </ItemGroup>
        </Project>
        """;

    private readonly SecuredCluster _secured = new()
    {
        Nodes = new(tls: new { cluster = SecuredCluster.Name }, hasSilos: false), // tokens need TLS
    };

    public Task InitializeAsync() => _secured.InitializeAsync();

    public Task DisposeAsync() => _secured.DisposeAsync();

    [LongFact]
    public async Task Every_operation_works()
    {
        using var folder = new TempFolder();
        var document = (await _secured.Nodes.A.Client.GetAsync("/_/openapi.json")).MustBe(200).Body;
        await File.WriteAllTextAsync(folder["openapi.json"], document);
        await File.WriteAllTextAsync(folder["Tour.csproj"], Project);
        File.Copy(Path.Combine(Repository.Root, "tests/Process.Tests/Api/GeneratedClient/Tour.cs"), folder["Tour.cs"]);
        await DotnetAsync($"tool exec Microsoft.OpenApi.Kiota@{KiotaVersion} --yes --allow-roll-forward -- generate "
            + "--language CSharp --openapi openapi.json --output Generated --namespace-name Generated "
            + "--exclude-backward-compatible");
        await DotnetAsync("build --output out");
        var called = await DotnetAsync($"out/Tour.dll https://{_secured.Nodes.A.Http} \"{_secured.Folder}\"");

        var documented =
            from path in JsonElement.Parse(document).GetProperty("paths").EnumerateObject()
            from method in path.Value.EnumerateObject()
            select $"{method.Name.ToUpperInvariant()} {path.Name.Replace("{key}", "k")}";
        Assert.Empty(documented.Except(called.Split('\n', StringSplitOptions.TrimEntries)));
        Assert.DoesNotContain("mutualTLS", document); // NSwag cannot read a document with that security scheme

        async Task<string> DotnetAsync(string arguments)
        {
            var start = new ProcessStartInfo("dotnet", arguments)
            {
                WorkingDirectory = folder.Path,
                Environment = { ["KIOTA_OFFLINE_ENABLED"] = "true", ["KIOTA_CLI_TELEMETRY_OPTOUT"] = "true" },
            };
            var run = await ProgramRun.EndAsync(start, within: TimeSpan.FromMinutes(5));
            Assert.True(run.Code == 0, $"{run}");
            return run.Output;
        }
    }
}
