using System.Text.Json;
using System.Text.RegularExpressions;

namespace OrleansKv.Processes;

/// <summary>The programs are shipped with the notices of the libraries in them.</summary>
public sealed class NoticeTests
{
    [Fact]
    public void Every_package_that_a_program_ships_is_in_the_notices()
    {
        var notices = File.ReadAllText(Path.Combine(Repository.Root, "THIRD-PARTY-NOTICES.txt"));
        var named = Regex.Matches(notices, @"\[([\w.]+)\]").Select(match => $"{match.Groups[1]}.").ToArray();
        foreach (var program in new[] { Repository.Command, Repository.Node })
        {
            var libraries = JsonElement.Parse(File.ReadAllText(Path.ChangeExtension(program, "deps.json")))
                .GetProperty("libraries").EnumerateObject()
                .Where(library => library.Value.GetProperty("type").ValueEquals("package")).ToArray();
            Assert.NotEmpty(libraries);
            Assert.DoesNotContain(
                libraries.Select(library => library.Name.Replace('/', '.')),
                package => !named.Any(name => package.StartsWith(name, StringComparison.Ordinal)));
        }
    }
}
