using System.Text.RegularExpressions;

namespace OrleansKv.Style.Tests;

public partial class Layers
{
    /// <summary>What each project of src/ may refer to: only what lies below it.</summary>
    private static readonly Dictionary<string, string[]> Below = new()
    {
        ["Core"] = [],
        ["Common"] = ["Core"],
        ["Consensus"] = ["Common"],
        ["Storage"] = ["Common", "Consensus"],
        ["Replication"] = ["Consensus", "Storage"],
        ["Engine"] = ["Common", "Consensus"],
        ["Api"] = ["Engine"],
        ["Redis"] = ["Engine"],
        ["Client"] = ["Core"],
        ["Cli"] = ["Core", "Common", "Client"],
        ["Grains.Abstractions"] = ["Core"],
        ["Client.Orleans"] = ["Core", "Client", "Grains.Abstractions"],
        ["AspNetCore"] = ["Client"],
        ["DistributedLock"] = ["Client"],
        ["Orleans.Membership"] = ["Core"],
        ["Orleans"] = ["Core", "Client", "Orleans.Membership"],
        ["Orleans.Streaming"] = ["Core", "Client", "Orleans"],
        ["Hosting"] = ["Core", "Replication", "Api"],
        ["Orleans.Embedded"] =
        [
            "Core", "Common", "Client", "Orleans", "Orleans.Membership", "Consensus", "Storage", "Replication", "Api",
            "Engine", "Hosting",
        ],
        ["Orleans.TestingHost"] = ["Client.Orleans", "Orleans.Embedded", "Grains", "Hosting", "Orleans.Membership"],
        ["Aspire.Hosting"] = ["Orleans.Embedded"],
        ["Grains"] = ["Engine", "Replication", "Grains.Abstractions"],
        ["Silo"] =
            ["Core", "Replication", "Api", "Hosting", "Redis", "Grains.Abstractions", "Grains", "Orleans.Membership"],
        ["Tool"] = ["Cli", "Silo"],
    };

    private static readonly string[] WithoutOrleans =
        ["Core", "Common", "Consensus", "Storage", "Replication", "Engine", "Api", "Hosting", "Redis", "Client", "Cli"];

    [Fact]
    public void References_point_downwards_only() => Offenders.None(
        from project in Sources.Under("src", "*.csproj")
        let name = Path.GetFileNameWithoutExtension(project.Path)
        from reference in Reference().Matches(project.Text).Select(m => m.Groups[1].Value)
        where !Below[name].Contains(reference)
        select $"{name} refers to {reference}");

    [Fact]
    public void Only_grains_their_client_and_silo_know_Orleans() => Offenders.None(
        from name in WithoutOrleans
        let folder = Sources.FolderOf(name)
        from file in Sources.Under(folder).Concat(Sources.Under(folder, "*.csproj"))
        where Orleans().IsMatch(Code(file))
        select file);

    [Fact]
    public void The_consensus_has_no_clock_no_chance_no_io_and_no_async() => Offenders.None(
        from file in Sources.Under("src/Consensus")
        from Match word in Impure().Matches(Code(file))
        select $"{file}: {word.Value}");

    /// <summary>Its host does, through INodeEnvironment: otherwise the simulation could not run it.</summary>
    [Fact]
    public void The_replica_opens_no_socket() => Offenders.None(
        from file in Sources.Under("src/Replication").Concat(Sources.Under("src/Storage"))
        from Match word in Network().Matches(Code(file))
        select $"{file}: {word.Value}");

    [Fact]
    public void The_engine_knows_no_front_end() => Offenders.None(
        from file in Sources.Under("src/Engine")
        from Match word in Network().Matches(Code(file))
        select $"{file}: {word.Value}");

    private static string Code(SourceFile file) =>
        file.Path.EndsWith(".cs", StringComparison.Ordinal) ? Blanker.Blank(file.Text) : file.Text;

    [GeneratedRegex("""<ProjectReference Include="[^"]*?([\w.]+)\.csproj""")]
    private static partial Regex Reference();

    [GeneratedRegex(@"using (static )?Orleans\b|(?<![\w.])Orleans\.[A-Z]|Microsoft\.Orleans")]
    private static partial Regex Orleans();

    [GeneratedRegex(
        @"\b(DateTime(Offset)?\.|Stopwatch|TimeProvider|Environment\.Tick|Random\.|new Random|Guid\.NewGuid"
        + @"|RandomNumber|async\b|await\b|(Value)?Task\b|Thread\b|File\.|Stream\b|Socket\b|HttpClient\b)")]
    private static partial Regex Impure();

    [GeneratedRegex(@"\b(Microsoft\.AspNetCore|Socket|TcpClient|TcpListener|HttpClient|SslStream)\b")]
    private static partial Regex Network();
}
