using System.Text;

namespace OrleansKv.Providers.Tests;

public sealed class KeyTests
{
    /// <summary>Applications have stored data under these keys.</summary>
    [Fact]
    public void The_form_of_keys_never_changes()
    {
        Assert.Equal("Shop.eu", ProviderKeys.Application("Shop.eu"));
        Assert.Equal("Shopeu-f93a04f778f6b291a0be09e6", ProviderKeys.Application("Shop/eu"));
        var grain = GrainId.Create("account", "a/b%\n\u00e4");
        Assert.Equal("state/account/a%2Fb%25%0A\u00e4/balance", ProviderKeys.State(grain, "balance"));
        Assert.Equal(
            "reminders/ebd661c4/account/one/tax", ProviderKeys.Reminder(GrainId.Create("account", "one"), "tax"));
        Assert.Equal(
            $"state/a/b/{new string('x', 190)}%%15eb95a462ee20bd91a415ae2d4aed341288186ddaa2b37908f7d592f0c3f85f",
            ProviderKeys.State(GrainId.Create("a", "b"), new('x', 257)));
    }

    [Fact]
    public void Any_bytes_are_escaped_reversibly_and_give_a_key_of_their_own_that_fits()
    {
        byte[] alphabet = [.. "a/%2F\0\u00e4\u20ac\U0001F600"u8, 0xff];
        var keys = new Dictionary<string, byte[]>();
        foreach (var seed in Fuzz.Seeds(500))
        {
            var random = new Random(seed);
            var bytes = random.GetItems(alphabet, random.Next(1, seed % 2 == 0 ? 6 : 400));
            Assert.Equal(bytes, ProviderKeys.Unescape(ProviderKeys.Escape(bytes)));
            var key = ProviderKeys.State(new(new GrainType(bytes), new(bytes)), "name");
            Assert.Equal(4, Key.From(key).Text.Split('/').Length);
            Assert.InRange(Encoding.UTF8.GetByteCount(key), 1, 530);
            Assert.True(keys.TryAdd(key, bytes) || keys[key].SequenceEqual(bytes));
        }
    }
}
