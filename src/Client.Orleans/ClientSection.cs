using Microsoft.Extensions.Configuration;

namespace OrleansKv.Client;

/// <summary>Reads the configuration section of the client over Orleans.</summary>
/// <remarks>
/// The values are read when the host starts, because a test's host adds its configuration after the registration.
/// </remarks>
internal sealed class ClientSection(IConfiguration section)
{
    private const string Gateways = nameof(Gateways);
    private const string Retry = nameof(OrleansKvOptions.Retry);

    private readonly IConfigurationSection _gateways = section.GetSection(Gateways);

    /// <summary>
    /// Whether the section listed gateways when AddOrleansKv was called, which decides the services it adds.
    /// </summary>
    public bool HasGateways { get; } = section.GetSection(Gateways).Exists();

    /// <exception cref="InvalidOperationException">The gateways are not a list of addresses.</exception>
    public GatewayAddresses ReadGateways()
    {
        var advice = $"Set '{_gateways.Path}' to a list of host:port, such as [\"127.0.0.1:3300\"].";
        // Reject a single string, which a list from another configuration source would silently override.
        if (!string.IsNullOrEmpty(_gateways.Value)) throw new InvalidOperationException(advice);
        try
        {
            return GatewayAddresses.Parse([.. _gateways.GetChildren().Select(address => address.Value ?? "")]);
        }
        catch (ArgumentException e)
        {
            throw new InvalidOperationException($"{OptionChecks.Plain(e)} {advice}", e);
        }
    }

    /// <exception cref="InvalidOperationException">A name is unknown, or a value has the wrong type.</exception>
    public void Apply(OrleansKvOptions options)
    {
        OptionNames.Check(section, [Gateways, Retry]);
        OptionNames.Check(section.GetSection(Retry), OptionNames.OfRetries);
        if (!HasGateways && _gateways.Exists())
            throw new InvalidOperationException(
                $"'{_gateways.Path}' was added after the call of AddOrleansKv. Give it a default in appsettings.json, "
                + "or set it earlier: with WebApplicationFactory, by UseSetting.");
        section.GetSection(Retry).Bind(options.Retry);
    }
}
