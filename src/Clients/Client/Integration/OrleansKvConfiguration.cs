using OrleansKv;
using OrleansKv.Client;

namespace Microsoft.Extensions.Configuration;

/// <summary>Reads an application's settings from the store.</summary>
public static class OrleansKvConfiguration
{
    /// <summary>
    /// Adds the keys with a prefix as settings, and reloads them when they change. A slash separates sections:
    /// "config/Shop/Currency" is "Shop:Currency". A JSON object or array adds settings as in AddJsonFile. While the
    /// store is unavailable, the last settings stay in effect. Failures are written to the log of the host that is
    /// built with this configuration; without one, to the logger of the client.
    /// </summary>
    /// <remarks>A host that has registered a client can call AddOrleansKvSettings on its builder instead.</remarks>
    /// <param name="client">
    /// The client to read with. It must outlive the configuration, which does not dispose it.
    /// </param>
    /// <param name="optional">Whether to start without these settings if the store is unavailable.</param>
    /// <exception cref="StoreUnavailableException">On the first load, unless the settings are optional.</exception>
    /// <exception cref="FormatException">
    /// On the first load, if the JSON document at the prefix itself is malformed and the settings are not optional.
    /// </exception>
    public static IConfigurationBuilder AddOrleansKv(
        this IConfigurationBuilder builder, IKeyValueClient client, string prefix = "config/", bool optional = false)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(client);
        return builder.Add(new SettingsSource(client, prefix, optional));
    }
}
