using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Providers;
using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.Providers;

[assembly: RegisterProvider(ProviderSections.Type, "Clustering", "Silo", typeof(ClusteringSection))]
[assembly: RegisterProvider(ProviderSections.Type, "Clustering", "Client", typeof(ClusteringSection))]
[assembly: RegisterProvider(ProviderSections.Type, "GrainStorage", "Silo", typeof(StorageSection))]
[assembly: RegisterProvider(ProviderSections.Type, "Reminders", "Silo", typeof(ReminderSection))]
[assembly: RegisterProvider(ProviderSections.Type, "GrainDirectory", "Silo", typeof(DirectorySection))]

namespace OrleansKv.Providers;

/// <summary>Reads the options of a provider from its section below "Orleans" in the configuration.</summary>
internal static class ProviderSections
{
    /// <summary>The "ProviderType" that selects OrleansKv's providers in Orleans' configuration.</summary>
    public const string Type = "OrleansKv";

    private static readonly string[] Names =
    [
        "ProviderType", ConnectionSettings.Nodes, ConnectionSettings.ConnectionString,
        ConnectionSettings.ConnectionName, ConnectionSettings.ServiceKey, .. ConnectionSettings.HttpOptions, "Retry",
    ];

    /// <summary>Binds the connection settings that all providers share, and rejects unknown names.</summary>
    /// <param name="more">Additional setting names that this kind of provider accepts.</param>
    public static OptionsBuilder<TOptions> Read<TOptions>(
        this IServiceCollection services, string? name, IConfigurationSection section, params string[] more)
        where TOptions : OrleansKvProviderOptions =>
        services.AddOptions<TOptions>(name).Configure<IServiceProvider>((options, provider) =>
        {
            OptionNames.Check(section, [.. Names, .. more]);
            OptionNames.Check(section.GetSection("Retry"), OptionNames.OfRetries);
            Connect(options, section, provider);
            section.GetSection("Retry").Bind(options.Http.Retry);
        });

    /// <summary>
    /// Applies the connection settings. ServiceKey may name a keyed client or a connection string, because Aspire uses
    /// it for the latter.
    /// </summary>
    private static void Connect(
        OrleansKvProviderOptions options, IConfigurationSection section, IServiceProvider services)
    {
        var keyed = section[ConnectionSettings.ServiceKey] is { Length: > 0 } key
            ? ProviderStore.OptionsOfClient(services, key)
            : null;
        try
        {
            var settings = ConnectionSettings.Read(
                section, ConnectionSettings.Nodes, services.GetService<IConfiguration>(), keyed?.Nodes);
            if (settings.UsesKeyedClient)
            {
                options.Http = keyed!;
                options.Http.Application = null;
                options.Http.Nodes.Clear(); // the settings have them, unless a later source names others
            }
            options.Http.Apply(settings);
        }
        catch (InvalidOperationException e)
        {
            throw new OrleansConfigurationException(e.Message, e);
        }
    }
}

internal sealed class ClusteringSection : IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.UseOrleansKvClustering().Services.Read<OrleansKvClusteringOptions>(null, configurationSection);

    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.UseOrleansKvClustering().Services.Read<OrleansKvClusteringOptions>(null, configurationSection);
}

internal sealed class StorageSection : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.AddOrleansKvGrainStorage(name!).Services
            .Read<OrleansKvStorageOptions>(
                name, configurationSection, "TimeToLive", "SerializerKey", "FormerStorage", "KeySpace")
            .Configure<IServiceProvider>((options, services) =>
            {
                options.TimeToLive = configurationSection.GetValue<TimeSpan?>("TimeToLive");
                options.FormerStorage = configurationSection["FormerStorage"] ?? options.FormerStorage;
                options.KeySpace = configurationSection["KeySpace"] ?? options.KeySpace;
                if (configurationSection["SerializerKey"] is { Length: > 0 } key)
                    options.GrainStorageSerializer = services.GetRequiredKeyedService<IGrainStorageSerializer>(key);
            });
}

internal sealed class ReminderSection : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.UseOrleansKvReminderService().Services.Read<OrleansKvReminderOptions>(null, configurationSection);
}

internal sealed class DirectorySection : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.AddOrleansKvGrainDirectory(name!).Services.Read<OrleansKvDirectoryOptions>(name, configurationSection);
}
