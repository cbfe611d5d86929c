using Microsoft.Extensions.Configuration;

namespace OrleansKv.Client;

/// <summary>Reads the configuration section of the client over Orleans.</summary>
/// <remarks>
/// The values are read when the host starts, because a test's host adds its configuration after the registration.
/// </remarks>
internal sealed class ClientSection(IConfiguration section)
{
    private const string Gateways = ConnectionSettings.Gateways;
    private const string Retry = nameof(OrleansKvOptions.Retry);

    private static readonly string[] Names =
        [Gateways, ConnectionSettings.ConnectionString, ConnectionSettings.ConnectionName, Retry];

    /// <summary>
    /// Whether the section said where the gateways are when AddOrleansKvGrainClient was called, which decides the
    /// services it adds.
    /// </summary>
    public bool HasGateways { get; } = ConnectionSettings.AreIn(section, Gateways);

    /// <param name="ofHost">The host's configuration, for named connection strings; may be null.</param>
    /// <exception cref="InvalidOperationException">The gateways are missing, malformed or in conflict.</exception>
    public GatewayAddresses ReadGateways(IConfiguration? ofHost)
    {
        var settings = ConnectionSettings.Read(section, Gateways, ofHost);
        try
        {
            return GatewayAddresses.Parse(settings.Addresses);
        }
        catch (ArgumentException e)
        {
            var path = settings.PathOfAddresses ?? section.GetSection(Gateways).Path;
            throw new InvalidOperationException(
                $"{OptionChecks.Plain(e)} Set '{path}' to a list of host:port, such as \"a:3300,b:3300\".", e);
        }
    }

    /// <exception cref="InvalidOperationException">A name is unknown, or a value has the wrong type.</exception>
    public void Apply(OrleansKvOptions options)
    {
        OptionNames.Check(section, Names);
        OptionNames.Check(section.GetSection(Retry), OptionNames.OfRetries);
        if (!HasGateways && Names.Except([Retry]).Select(section.GetSection).FirstOrDefault(key => key.Exists())
            is { } late)
            throw new InvalidOperationException(
                $"'{late.Path}' was added after the call of AddOrleansKvGrainClient. Give it a default in "
                + "appsettings.json, or set it earlier: with WebApplicationFactory, by UseSetting.");
        section.GetSection(Retry).Bind(options.Retry);
    }
}
