using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Commands;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Commands;

/// <summary>kv token, and where commands find their credentials.</summary>
public sealed class TokenCommandTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_token_that_was_not_created_leaves_no_file()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var terminal = cluster.Terminal();
        var file = _folder["web.token"];
        Assert.Equal(
            ExitCode.Usage, await terminal.RunAsync("token", "create", "web", "--role", "read", "--out", file));
        Assert.Contains("has no \"tls\"", terminal.Error.ToString());
        Assert.False(File.Exists(file));
        await File.WriteAllTextAsync(file, "earlier");
        Assert.Equal(
            ExitCode.Usage, await terminal.RunAsync("token", "create", "web", "--role", "read", "--out", file));
        Assert.Equal("earlier", await File.ReadAllTextAsync(file));
        Assert.Equal(ExitCode.Usage, await terminal.RunAsync("token", "bootstrap"));
        Assert.Contains("private key of any node", terminal.Error.ToString());
    }

    [Fact]
    public void Tokens_are_random_and_saved_for_their_owner_in_a_new_file()
    {
        var (one, other) = (NewToken.Make(), NewToken.Make());
        Assert.NotEqual(one, other);
        Assert.Equal(64, one.Hash.Length);
        Assert.True(one.Text.Length >= 32 * 8 / 6);
        var file = _folder["token"];
        one.Save(file);
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
        Assert.Throws<IOException>(() => other.Save(file));
        Assert.Equal(one.Text, Credentials.Find(_ => null, null, null, file).TokenFile?.Token);
    }

    [Fact]
    public void Options_come_before_the_environment()
    {
        File.WriteAllText(_folder["option"], "from-option\n");
        File.WriteAllText(_folder["variable"], " from-file \n");
        var environment = new Dictionary<string, string?> { ["KV_TOKEN"] = "from-variable", ["KV_CA"] = "ca" };
        string? TokenOf(string? option)
        {
            var found = Credentials.Find(environment.GetValueOrDefault, null, null, option);
            return found.TokenFile?.Token ?? found.Token;
        }
        Assert.Equal("from-variable", TokenOf(null));
        environment["KV_TOKEN_FILE"] = _folder["variable"];
        Assert.Equal("from-file", TokenOf(null));
        Assert.Equal("from-option", TokenOf(_folder["option"]));
        Assert.Equal("ca", Credentials.Find(environment.GetValueOrDefault, null, null, null).CaFile);
        Assert.Equal("mine", Credentials.Find(environment.GetValueOrDefault, null, "mine", null).CaFile);
        Assert.Contains(
            "cannot be read", Assert.Throws<CliException>(() => TokenOf(_folder["none"])).Message);
    }
}
