using System.Security.Cryptography;
using System.Text;
using System.Xml;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <summary>The move of a key ring from a folder. docs/integrations.md, Data Protection.</summary>
public sealed class KeyRingTests : IAsyncLifetime
{
    private const string Ring = "data-protection/";

    private readonly TempFolder _folder = new();
    private readonly NotedLog _log = new();
    private KvCluster _cluster = null!;
    private HttpKeyValueClient _store = null!;
    private string _cookie = null!;
    private string _file = null!;

    public async Task InitializeAsync()
    {
        _store = (_cluster = await KvCluster.StartAsync()).Client(o => o.Application = "shop");
        await using var old = InFolder();
        _cookie = old.GetDataProtector("cookies").Protect("ada");
        _file = Directory.GetFiles(_folder.Path).Single();
    }

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_copied_key_file_opens_what_was_protected_with_it()
    {
        var (name, bytes) = (Path.GetFileName(_file), await File.ReadAllBytesAsync(_file));
        Assert.True(bytes.AsSpan().StartsWith(Encoding.UTF8.Preamble));
        var utf16 = Encoding.Unicode.GetBytes(Encoding.UTF8.GetString(bytes)); // with the mark
        (string Prefix, string Key, Value Value)[] copies =
        [
            (Ring, Ring + name, new(bytes, Value.PlainText)),
            ("a/", "a/" + new string('f', 64), new(bytes, Value.PlainText)),
            ("b", "b/" + name, new(bytes, "application/xml")),
            ("c-", "c-1", new(utf16, Value.Binary)),
        ];
        foreach (var (prefix, key, value) in copies)
        {
            await _store.TrySetAsync(key, value);
            Assert.Equal("ada", Unprotect(prefix));
            Assert.Single(await _store.ListAsync(prefix).ToListAsync()); // no new key was made
        }
        Assert.Empty(Ignored());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_copied_revocation_is_honored(bool ofAll)
    {
        await using var old = InFolder();
        var keys = old.GetRequiredService<IKeyManager>();
        if (ofAll) keys.RevokeAllKeys(DateTimeOffset.UtcNow, "stolen");
        else keys.RevokeKey(keys.GetAllKeys().Single().KeyId, "stolen");
        foreach (var file in Directory.GetFiles(_folder.Path)) await CopyAsync(file, Ring + Path.GetFileName(file));
        Assert.Contains("revoked", Assert.Throws<CryptographicException>(() => Unprotect()).Message);
    }

    [Fact]
    public async Task A_key_that_was_copied_twice_and_a_note_do_no_harm()
    {
        await CopyAsync(_file, Ring + Path.GetFileName(_file));
        await _store.SetStringAsync(Ring + new string('0', 64), await File.ReadAllTextAsync(_file));
        await _store.SetStringAsync(Ring + "README", "Do not delete these.");
        Assert.Equal("ada", Unprotect());
        Assert.Contains("'data-protection/README'", Assert.Single(Ignored()));
    }

    [Theory]
    [InlineData("key-1.xml", "")]
    [InlineData("revocation-1", "PHJldm9jYXRpb24+")]
    [InlineData("other", "<revocation")]
    public async Task A_damaged_element_fails_by_its_name(string name, string text)
    {
        await CopyAsync(_file, Ring + "key.xml");
        await _store.SetStringAsync(Ring + name, text);
        var failure = Assert.Throws<CryptographicException>(() => Unprotect());
        Assert.Contains(Ring + name, Assert.IsType<XmlException>(failure.InnerException).Message);
    }

    [Fact]
    public async Task A_file_in_a_folder_below_the_prefix_is_named_unless_another_ring_is_there()
    {
        await CopyAsync(_file, Ring + "admin/key.xml");
        var failure = Assert.Throws<CryptographicException>(() => Unprotect());
        Assert.Contains(Ring + "admin/key.xml", failure.InnerException!.Message);
        Assert.Contains("was not found", Assert.Throws<CryptographicException>(() => Unprotect(Ring + "ad")).Message);

        await using var admin = InStore(Ring + "admin/");
        admin.GetRequiredService<IKeyManager>().CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(9));
        Assert.Contains("was not found", Assert.Throws<CryptographicException>(() => Unprotect()).Message);
        Assert.Empty(Ignored());

        await CopyAsync(_file, Ring + "old/key.xml");
        Assert.Throws<CryptographicException>(() => Unprotect());
        Assert.Contains(Ring + "old/key.xml", Assert.Single(Ignored().Distinct()));
    }

    [Fact]
    public void A_prefix_must_leave_room_for_the_names()
    {
        using var longest = InStore(new string('p', 836));
        Assert.NotEmpty(longest.GetDataProtector("cookies").Protect("ada"));
        using var longer = InStore(new string('p', 837));
        var failure = Assert.Throws<CryptographicException>(() => longer.GetDataProtector("cookies").Protect("ada"));
        Assert.Contains("at most 900 bytes", failure.InnerException!.Message);
        Assert.Throws<ArgumentException>("prefix", () => InStore(new string('p', 961)));
    }

    private IEnumerable<string> Ignored() => _log.Lines.Where(line => line.Contains("Data Protection ignores"));

    /// <summary>As 'kv set KEY @file' does.</summary>
    private async Task CopyAsync(string file, string key) =>
        await _store.TrySetAsync(key, new(await File.ReadAllBytesAsync(file), Value.PlainText));

    private string Unprotect(string prefix = Ring)
    {
        using var services = InStore(prefix);
        return services.GetDataProtector("cookies").Unprotect(_cookie);
    }

    private ServiceProvider InFolder() => Start(builder => builder.PersistKeysToFileSystem(new(_folder.Path)));

    private ServiceProvider InStore(string prefix) => Start(builder => builder.PersistKeysToOrleansKv(prefix));

    private ServiceProvider Start(Action<IDataProtectionBuilder> persist)
    {
        var services = new ServiceCollection().AddSingleton<IKeyValueClient>(_store);
        services.AddLogging(logging => logging.AddProvider(new LogProvider(_log)));
        persist(services.AddDataProtection().SetApplicationName("shop"));
        return services.BuildServiceProvider();
    }
}
