using System.Diagnostics;

namespace OrleansKv.Processes;

/// <summary>Today's packages beside those of the last release, and beside those of the next one.</summary>
[Trait("Part", "upgrades")]
public sealed class PackageMixTests
{
    private const string Last = "0.4.0-mix", Today = "2.0.0-mix", Next = "2.1.0-mix";

    private static readonly string[] Projects =
        ["Orleans.Embedded", "Orleans.Streaming", "AspNetCore", "Orleans", "Client", "Core"];

    [LongFact]
    public async Task A_mix_of_packages_that_share_internals_is_reported()
    {
        using var folder = new TempFolder();
        await ReleasedProgram.BuildAsync(ReleasedProgram.Level3);
        await PackAsync(ReleasedProgram.SourcesOf(ReleasedProgram.Level3), Last, "-p:RunAnalyzers=false");
        await PackAsync(Repository.Root, Today, "--no-build");
        await PackAsync(Repository.Root, Next, "--no-build");

        await ExpectAsync("build", "0 Error", ("Orleans.Embedded", Today), ("Orleans.Streaming", Today));
        await ExpectAsync("build", "0 Error", ("AspNetCore", Last), ("Client", Today));
        await ExpectAsync("restore", "NU1605", ("Orleans.Embedded", Today), ("Client", Last));
        await ExpectAsync("restore", "NU1107", ("Orleans.Embedded", Today), ("Orleans.Streaming", Next));
        await ExpectAsync("restore", "NU1608", ("Client", Today), ("Core", Next));
        await ExpectAsync("build", "OKV0001", ("Orleans.Embedded", Last), ("Client", Today));
        await ExpectAsync("build", "OKV0001", ("Orleans.Embedded", Today), ("Orleans.Streaming", Last));

        async Task PackAsync(string root, string version, string option)
        {
            var projects = Projects
                .SelectMany(name => Directory.GetFiles($"{root}/src", $"{name}.csproj", SearchOption.AllDirectories))
                .Select(path => $"<Project Path='{path}' />");
            await File.WriteAllTextAsync(folder["packed.slnx"], $"<Solution>{string.Concat(projects)}</Solution>");
            var run = await DotnetAsync(
                "pack", folder["packed.slnx"], option, "-o", folder["packed"], $"-p:MinVerVersionOverride={version}",
                $"-p:Version={version}", "-p:ShouldUnsetParentConfigurationAndPlatform=false");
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
