using System.Diagnostics;
using System.Xml.Linq;

namespace OrleansKv.Processes;

/// <summary>
/// The kv script in clones and for users as they exist, with a dotnet command that only notes what it is asked for.
/// </summary>
/// <remarks>docs/cli.md. CloneTests builds a clone for real.</remarks>
[Tier(2)]
public sealed class ScriptTests : IDisposable
{
    private const string Both = "Programs.slnx";

    private const string Dotnet = """
        #!/bin/sh
        case $1 in
          --list-sdks) echo '11.0.100 [/usr/share/dotnet/sdk]' ;;
          build)
            echo "$2" >>"$BUILDS"
            [ -e "$2" ] && [ -w "$HOME" ] || exit 1
            src=${2%/src/*}/src
            cli=$src/Clients/Cli/bin/Release/net11.0/publish node=$src/Silo/bin/Release/net11.0
            mkdir -p "$cli" && touch "$cli/kv.dll"
            [ "${2##*/}" = Cli ] || { mkdir -p "$node" && touch "$node/OrleansKv.Silo.dll"; }
            [ -z "$LEAVES" ] || { sleep 600 >/dev/null 2>&1 & echo $! >"$LEAVES"; }
            echo "${2##*/}/a.cs(1,1): warning NU1903: a known vulnerability" ;;
          *)
            [ -f "$1" ] || exit 1
            [ "$2" != up ] || [ -f "$KV_NODE_DLL" ] || exit 1
            shift
            printf '<%s>' "$@" ;;
        esac
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("kv-script-").FullName;
    private readonly string _home;
    private readonly string _builds;

    public ScriptTests()
    {
        _home = Directory.CreateDirectory(Path.Combine(_folder, "home")).FullName;
        _builds = Path.Combine(_folder, "builds");
        var tools = Directory.CreateDirectory(Path.Combine(_folder, "tools")).FullName;
        File.WriteAllText(Path.Combine(tools, "dotnet"), Dotnet);
        File.WriteAllText(_builds, "");
        Everybody(_folder, "755");
        Everybody(_builds, "666");
    }

    public void Dispose()
    {
        Everybody(_folder, "u+w");
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [LongData("plain")]
    [InlineData("R&D & more")]
    [InlineData("it's; 100%20 \"new\" $x (1) * ? #")]
    [InlineData("Büro 東京")]
    public async Task A_clone_is_built_once_whatever_its_folder_is_called(string name)
    {
        var clone = Clone(name);
        Assert.Equal("<get><a b>", await KvAsync(clone, _home, "get", "a b"));
        Assert.Equal("<get><a & b>", await KvAsync(clone, _home, "get", "a & b"));
        Assert.Equal("<up>", await KvAsync(clone, _home, "up"));
        Assert.Equal("<up>", await KvAsync(clone, _home, "up"));
        AssertBuilt("Cli", Both);

        File.WriteAllText(Path.Combine(clone, "src", "Clients", "Client", "New.cs"), "");
        Assert.Equal("<up>", await KvAsync(clone, _home, "up"));
        Assert.Equal("<get><a>", await KvAsync(clone, _home, "get", "a"));
        AssertBuilt("Cli", Both, Both);

        File.Delete(Path.Combine(clone, "src", "Clients", "Client", "New.cs"));
        await KvAsync(clone, _home, "get", "a");
        File.AppendAllText(Path.Combine(clone, "global.json"), " ");
        await KvAsync(clone, _home, "get", "a");
        AssertBuilt("Cli", Both, Both, "Cli", "Cli");
    }

    [Fact]
    public async Task A_clone_is_not_built_again_for_another_home_nor_without_one_nor_after_it_was_moved()
    {
        var clone = Clone("clone");
        await KvAsync(clone, _home, "up");
        await KvAsync(clone, Directory.CreateDirectory(Path.Combine(_folder, "other")).FullName, "up");
        await KvAsync(clone, null, "up");
        var moved = Path.Combine(_folder, "moved");
        Directory.Move(clone, moved);
        await KvAsync(moved, _home, "up");
        AssertBuilt(Both);
    }

    [Fact]
    public async Task Who_may_not_write_to_a_clone_builds_once_in_a_folder_of_their_own()
    {
        var clone = Clone("clone");
        Everybody(clone, "a-w");
        Everybody(_home, "777");
        Assert.Equal("<up>", await KvAsync(clone, _home, "up"));
        Assert.Equal("<up>", await KvAsync(clone, _home, "up"));
        AssertBuilt(Both);
        Assert.False(Directory.Exists(Path.Combine(clone, "obj")));
        Assert.True(Directory.Exists(Path.Combine(_home, ".cache", "orleanskv")));

        // "nobody" has a home that does not exist.
        Assert.Equal("<up>", await KvAsync(clone, "/nonexistent", "up"));
        AssertBuilt(Both, Both);
    }

    /// <summary>A build server outlives the build, and flock waits for whoever has its file.</summary>
    [Fact]
    public async Task What_a_build_leaves_running_has_no_open_file_of_the_caller()
    {
        var leaves = Path.Combine(_folder, "processes");
        File.WriteAllText(leaves, "");
        var start = Start(Clone("clone"), _home, "get", "k");
        start.Environment["LEAVES"] = leaves;
        var wrapped = new ProcessStartInfo(
            "flock", [Path.Combine(_folder, "held"), start.FileName, .. start.ArgumentList]);
        foreach (var (name, value) in start.Environment) wrapped.Environment[name] = value;
        try
        {
            var run = await ProgramRun.EndAsync(wrapped).Soon(); // until the pipes of its output are closed
            Assert.Equal("<get><k>", run.Output);
            var free = await ProgramRun.EndAsync(new("flock", ["--nonblock", Path.Combine(_folder, "held"), "true"]));
            Assert.Equal(0, free.Code);
        }
        finally
        {
            foreach (var process in File.ReadLines(leaves)) Signals.Send(int.Parse(process), Signals.Kill);
        }
    }

    [Fact]
    public async Task The_files_of_the_caller_are_still_open_after_a_build()
    {
        var start = Start(Clone("clone"), _home, "get", "k");
        File.AppendAllText(Path.Combine(_folder, "tools", "dotnet"), "\n[ \"$1\" != get ] || echo nine >&9\n");
        (start.FileName, var script) = ("sh", start.FileName);
        foreach (var word in new[] { script, "exec \"$0\" \"$@\" 9>&1", "-c" }) start.ArgumentList.Insert(0, word);
        Assert.Equal("<get><k>nine", (await ProgramRun.EndAsync(start)).Output);
    }

    /// <summary>The script lists the sources itself, and also uses that list to decide whether to build.</summary>
    [Fact]
    public async Task A_copy_of_the_sources_has_everything_that_the_projects_name()
    {
        await KvAsync(Clone("a;b"), _home, "up");
        var copy = Path.GetFullPath("../..", File.ReadLines(_builds).First());
        foreach (var program in new[] { "Clients/Cli/Cli.csproj", "Silo/Silo.csproj" })
            Assert.All(
                Inputs(Path.Combine(Repository.Root, "src", program)),
                file => Assert.True(File.Exists(Path.Combine(copy, Path.GetRelativePath(Repository.Root, file)))));
    }

    private string Clone(string name)
    {
        var clone = Directory.CreateDirectory(Path.Combine(_folder, name)).FullName;
        foreach (var file in new[] { "kv", "global.json", "Directory.Build.props", "Directory.Packages.props" })
            File.Copy(Path.Combine(Repository.Root, file), Path.Combine(clone, file));
        var sources = Path.Combine(Repository.Root, "src");
        foreach (var project in Directory.GetDirectories(sources))
            Add(Path.Combine(project, "Program.cs"));
        foreach (var file in Inputs(Path.Combine(sources, "Clients", "Cli", "Cli.csproj"))) Add(file);
        foreach (var file in Inputs(Path.Combine(sources, "Silo", "Silo.csproj"))) Add(file);
        Add(Path.Combine(sources, Both));
        Add(Path.Combine(sources, "build.env"));
        return clone;

        void Add(string file)
        {
            var empty = Path.Combine(clone, Path.GetRelativePath(Repository.Root, file));
            Directory.CreateDirectory(Path.GetDirectoryName(empty)!);
            File.WriteAllText(empty, "");
        }
    }

    /// <summary>A project, and the projects, imports and source files that it and they name.</summary>
    private static IEnumerable<string> Inputs(string file) => file.EndsWith(".cs", StringComparison.Ordinal)
        ? [file]
        : XDocument.Load(file).Descendants()
            .Where(item => item.Name.LocalName is "ProjectReference" or "Compile" or "Import")
            .SelectMany(item => (item.Attribute("Include") ?? item.Attribute("Project"))?.Value.Split(';') ?? [])
            .SelectMany(named => Inputs(Path.GetFullPath(named.Trim(), Path.GetDirectoryName(file)!)))
            .Append(file).Distinct();

    /// <summary>Every build had the clone under a name that MSBuild can use.</summary>
    private void AssertBuilt(params string[] projects)
    {
        var builds = File.ReadAllLines(_builds);
        Assert.Equal(projects, builds.Select(build => Path.GetFileName(build)));
        Assert.All(builds, build => Assert.DoesNotMatch("[\";%*?|\\\\]", build));
    }

    /// <summary>Runs the script, which must succeed.</summary>
    /// <returns>What the program printed.</returns>
    private async Task<string> KvAsync(string clone, string? home, params string[] words)
    {
        var run = await ProgramRun.EndAsync(Start(clone, home, words));
        Assert.True(run.Code == 0, $"{clone}/kv ended with {run}");
        return run.Output;
    }

    private ProcessStartInfo Start(string clone, string? home, params string[] words)
    {
        var script = Path.Combine(clone, "kv");
        // For root, who may write everywhere, another user takes the place where the clone is not to be written.
        var another = !OperatingSystem.IsWindows() && Environment.UserName == "root"
            && (File.GetUnixFileMode(clone) & UnixFileMode.UserWrite) == 0;
        var start = another
            ? new ProcessStartInfo("setpriv", ["--reuid=65534", "--regid=65534", "--clear-groups", script, .. words])
            : new ProcessStartInfo(script, words);
        foreach (var name in start.Environment.Keys.ToArray())
            if (name.StartsWith("KV_", StringComparison.Ordinal)) start.Environment.Remove(name);
        start.Environment["PATH"] = $"{Path.Combine(_folder, "tools")}:{start.Environment["PATH"]}";
        start.Environment["BUILDS"] = _builds;
        start.Environment["TMPDIR"] = Directory.CreateDirectory(Path.Combine(_folder, "tmp")).FullName;
        Everybody(start.Environment["TMPDIR"]!, "1777");
        start.Environment.Remove("HOME");
        if (home is not null) start.Environment["HOME"] = home;
        return start;
    }

    private static void Everybody(string path, string mode)
    {
        using var chmod = Process.Start("chmod", ["-R", mode, path]);
        chmod.WaitForExit();
    }
}
