using System.Diagnostics;

namespace OrleansKv.Processes;

/// <summary>Today's packages beside those of a later release.</summary>
[Trait("Part", "packages")]
public sealed class PackageMixTests
{
    private const string Today = "2.0.0-mix", Next = "2.1.0-mix";

    private static readonly string[] Projects =
        ["Orleans.Embedded", "Orleans.Streaming", "AspNetCore", "Orleans", "Client", "Core"];

    [LongFact]
    public async Task A_mix_of_packages_that_share_internals_is_reported()
    {
        using var folder = new TempFolder();
        await PackAsync(Today);
        await PackAsync(Next);

        await ExpectAsync("build", "0 Error", ("Orleans.Embedded", Today), ("Orleans.Streaming", Today));
        await ExpectAsync("restore", "NU1605", ("Orleans.Embedded", Next), ("Client", Today));
        await ExpectAsync("restore", "NU1107", ("Orleans.Embedded", Today), ("Orleans.Streaming", Next));
        await ExpectAsync("restore", "NU1608", ("Client", Today), ("Core", Next));
        await ExpectAsync("build", "OKV0001", ("Client", Today), ("Core", Next));
        await ExpectAsync("build", "OKV0001", ("AspNetCore", Today), ("Client", Next));

        async Task PackAsync(string version)
        {
            var src = Path.Combine(Repository.Root, "src");
            var projects = Projects
                .SelectMany(name => Directory.GetFiles(src, $"{name}.csproj", SearchOption.AllDirectories))
                .Select(path => $"<Project Path='{path}' />");
            await File.WriteAllTextAsync(folder["packed.slnx"], $"<Solution>{string.Concat(projects)}</Solution>");
            var run = await DotnetAsync(
                "pack", folder["packed.slnx"], "--no-build", "-o", folder["packed"], $"-p:Version={version}",
                "-p:ShouldUnsetParentConfigurationAndPlatform=false");
            Assert.True(run.Code == 0, $"{run}");
        }

        async Task ExpectAsync(string verb, string output, params (string Name, string Version)[] packages)
        {
            var references = packages.Select(package =>
                $"<PackageReference Include='OrleansKv.{package.Name}' Version='{package.Version}' />");
            var project = Directory.CreateDirectory(folder["mix"]).FullName;
            PackageTests.WriteSources(project, folder["packed"]);
            await File.WriteAllTextAsync(Path.Combine(project, "mix.csproj"), $"""
                <Project Sdk="Microsoft.NET.Sdk">
                  <PropertyGroup>
                    <TargetFramework>net11.0</TargetFramework>
                    <RestorePackagesPath>../restored</RestorePackagesPath>
                    <NuGetAudit>false</NuGetAudit>
                  </PropertyGroup>
                  <ItemGroup>{string.Concat(references)}</ItemGroup>
                </Project>
                """);
            var run = await DotnetAsync(verb, project);
            Assert.True(run.Output.Contains(output, StringComparison.Ordinal), $"{run}");
        }
    }

    /// <summary>A build process that stays would keep the output open.</summary>
    private static Task<ProgramRun> DotnetAsync(params string[] arguments) => ProgramRun.EndAsync(
        new ProcessStartInfo("dotnet", [.. arguments, "-nodeReuse:false"]), within: 10 * Poll.Patience);
}
