using Microsoft.Extensions.Configuration;

namespace OrleansKv.Client;

/// <summary>The source of a <see cref="SettingsProvider"/>, which reads with a given client or with its own.</summary>
internal sealed class SettingsSource : IConfigurationSource
{
    private readonly Func<IKeyValueClient> _client;
    private readonly bool _ownsClient;
    private readonly string _prefix;
    private readonly bool _isOptional;

    public SettingsSource(IKeyValueClient client, string prefix, bool isOptional)
        : this(() => client, prefix, isOptional)
    {
    }

    public SettingsSource(OrleansKvHttpOptions options, string prefix, bool isOptional)
        : this(() => new HttpKeyValueClient(options), prefix, isOptional) => _ownsClient = true;

    private SettingsSource(Func<IKeyValueClient> client, string prefix, bool isOptional)
    {
        _client = client;
        _prefix = PrefixPattern.ToPrefix(Key.CheckPrefix(prefix));
        _isOptional = isOptional;
    }

    public IConfigurationProvider Build(IConfigurationBuilder builder)
    {
        var client = _client();
        return new SettingsProvider(client, _prefix, _isOptional, RealClock.Time)
        {
            OwnClient = _ownsClient ? (IDisposable)client : null,
        };
    }
}
