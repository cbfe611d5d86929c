using System.Text;

namespace OrleansKv.Processes;

/// <summary>The day on which an advisory for a dependency appears.</summary>
/// <remarks>Directory.Build.props.</remarks>
[Tier(2)]
public sealed class AdvisoryTests
{
    private const string Sources = """
        <configuration>
          <auditSources>
            <clear />
            <add key="advisories" value="http://ADDRESS/index.json" allowInsecureConnections="true" />
          </auditSources>
        </configuration>
        """;

    [Theory]
    [InlineData("", 0, "warning NU1904")]
    [InlineData("true", 1, "error NU1904")]
    public async Task A_known_vulnerability_is_a_warning_for_users_and_an_error_in_continuous_integration(
        string isStrict, int code, string message)
    {
        using var advisories = Advisories();
        using var clone = new TempFolder();
        foreach (var file in new[]
                 {
                     "Directory.Build.props", "Directory.Packages.props", "src/Directory.Build.props",
                     "src/Packaging.props", "src/Core/Core.csproj", "src/Clients/Client/Client.csproj",
                 })
        {
            Directory.CreateDirectory(Path.GetDirectoryName(clone[file])!);
            File.Copy(Path.Combine(Repository.Root, file), clone[file]);
        }
        File.WriteAllText(clone["nuget.config"], Sources.Replace("ADDRESS", advisories.Address));
        var restore = await ProgramRun.EndAsync(
            new("dotnet", ["restore", "src/Clients/Client", "-m:1"])
            {
                WorkingDirectory = clone.Path,
                Environment = { ["AuditIsStrict"] = isStrict, ["MSBUILDDISABLENODEREUSE"] = "1" },
            });
        Assert.Contains(message, restore.Output, StringComparison.Ordinal);
        Assert.Equal(code, restore.Code);
    }

    /// <remarks>https://learn.microsoft.com/nuget/api/vulnerability-info</remarks>
    private static FileServer Advisories()
    {
        var server = new FileServer();
        void Add(string file, string json) =>
            server.Add($"/{file}", Encoding.UTF8.GetBytes(json.Replace("ADDRESS", server.Address)), "application/json");
        Add("index.json", """
            { "version": "3.0.0",
              "resources": [{ "@id": "http://ADDRESS/all.json", "@type": "VulnerabilityInfo/6.7.0" }] }
            """);
        Add("all.json", """
            [{ "@name": "base", "@id": "http://ADDRESS/base.json", "@updated": "2026-01-01T00:00:00Z" }]
            """);
        Add("base.json", """
            { "polly.core": [{ "url": "https://example.com/advisory", "severity": 3, "versions": "(, 1000.0.0)" }] }
            """);
        return server;
    }
}
