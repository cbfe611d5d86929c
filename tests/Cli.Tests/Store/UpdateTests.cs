using System.Text;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Store;

/// <summary>upd replaces only what it is given: docs/cli.md, Keys and values.</summary>
public sealed class UpdateTests : IAsyncLifetime
{
    private static readonly DateTimeOffset Expiry = new(2090, 1, 31, 12, 0, 0, 123, TimeSpan.Zero);

    private ApiCluster _cluster = null!;

    private (string Text, string Type, DateTimeOffset? ExpiresAt) Cart
    {
        get
        {
            var (bytes, type, expiresAt) = _cluster.Entries["cart"];
            return (Encoding.UTF8.GetString(bytes), type, expiresAt);
        }
    }

    public async Task InitializeAsync()
    {
        _cluster = await ApiCluster.StartAsync();
        _cluster.Put("cart", "[1]"u8.ToArray(), Value.Json, Expiry);
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("upd cart [2]", Value.Json, true), InlineData("UPD cart [2]", Value.Json, true)]
    [InlineData("upd cart [2] --ttl 600", Value.Json, false), InlineData("UPD cart [2] EX 600", Value.Json, false)]
    [InlineData("upd cart [2] --type a/b", "a/b", true), InlineData("UPD cart [2] TYPE a/b", "a/b", true)]
    [InlineData("upd cart [2] --if-value [1]", Value.Json, true), InlineData("UPD cart [2] REV 1", Value.Json, true)]
    public async Task The_expiry_and_the_type_are_kept_unless_they_are_given(string line, string type, bool keepsExpiry)
    {
        Assert.Equal(0, (await RunAsync(line)).Code);
        Assert.Equal(("[2]", type, keepsExpiry), (Cart.Text, Cart.Type, Cart.ExpiresAt == Expiry));
        Assert.NotNull(Cart.ExpiresAt);
    }

    [Theory]
    [InlineData("upd cart text", 1, "--type"), InlineData("UPD cart text", 1, "TYPE")]
    [InlineData("upd cart [2] --if-revision 7", 3, "at revision 1")]
    [InlineData("upd cart [2] --if-value [0]", 3, "value differs")]
    [InlineData("upd none 1", 2, "No such key"), InlineData("upd none 1 --if-revision 1", 3, "does not exist")]
    public async Task A_failed_update_changes_nothing(string line, int code, string said)
    {
        var run = await RunAsync(line);
        Assert.Equal((code, 0), (run.Code, _cluster.Changes));
        Assert.Contains(said, run.Error);
    }

    [Theory]
    [InlineData("upd cart [2]", 0, "[2]"), InlineData("upd cart [2] --if-revision 1", 3, "other")]
    public async Task A_write_between_the_read_and_the_update_is_noticed(string line, int code, string text)
    {
        _cluster.Fault = async context =>
        {
            if (context.Request.Method == "PUT" && _cluster.Changes == 1)
                await _cluster.SetAsync("cart", new("other"u8.ToArray(), "a/b"));
            return false;
        };
        Assert.Equal(code, (await RunAsync(line)).Code);
        Assert.Equal((text, "a/b", null), Cart);
    }

    /// <summary>Runs a line at the prompt if it begins with a capital, and otherwise as a command.</summary>
    private async Task<(int Code, string Error)> RunAsync(string line)
    {
        var terminal = _cluster.Terminal(line);
        return (await terminal.RunAsync(char.IsUpper(line[0]) ? [] : line.Split(' ')), $"{terminal.Error}");
    }
}
