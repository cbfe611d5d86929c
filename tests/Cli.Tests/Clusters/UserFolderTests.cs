using OrleansKv.Cli.Clusters;

namespace OrleansKv.Cli.Tests.Clusters;

/// <remarks>https://specifications.freedesktop.org/basedir: relative paths are ignored.</remarks>
public sealed class UserFolderTests
{
    [Theory]
    [InlineData("/h", "/data", "/data/orleanskv")]
    [InlineData("/h", null, "/h/.local/share/orleanskv")]
    [InlineData("/h", "data", "/h/.local/share/orleanskv")]
    [InlineData("/h", "./data", "/h/.local/share/orleanskv")]
    [InlineData(null, "data", null)]
    public void A_folder_of_the_user_is_below_an_absolute_path(string? home, string? named, string? folder) =>
        Assert.Equal(folder, Installation.UserFolder(
            name => name switch { "HOME" => home, "XDG_DATA_HOME" => named, _ => null },
            "XDG_DATA_HOME", ".local/share", "LOCALAPPDATA"));
}
