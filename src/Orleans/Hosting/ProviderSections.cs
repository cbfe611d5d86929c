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
        "ProviderType", "Nodes", "Token", "CaFile", "Retry", "ConnectionString", "ConnectionName", "ServiceKey",
        "LearnNodes", "PreferOwner", "TokenFile",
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
            var (http, nodes) = (options.Http, section.GetSection("Nodes"));
            foreach (var node in nodes.Value is { Length: > 0 } list ? Split(list, ',') : nodes.Get<string[]>() ?? [])
                http.Nodes.Add(node);
            (http.Token, http.CaFile) = (section["Token"] ?? http.Token, section["CaFile"] ?? http.CaFile);
            http.TokenFile = section["TokenFile"] ?? http.TokenFile;
            section.GetSection("Retry").Bind(http.Retry);
            if (section.GetValue<bool?>("LearnNodes") is { } learns) http.LearnNodes = learns;
            http.PreferOwner = section.GetValue("PreferOwner", http.PreferOwner);
        });

    /// <summary>
    /// Applies ConnectionString, ServiceKey or ConnectionName. ServiceKey may name a keyed client or a connection
    /// string, because Aspire uses it for the latter.
    /// </summary>
    private static void Connect(
        OrleansKvProviderOptions options, IConfigurationSection section, IServiceProvider services)
    {
        if (section["ConnectionString"] is { Length: > 0 } text)
            Parse(text, options.Http, $"{section.Path}:ConnectionString");
        else if (section["ServiceKey"] is { Length: > 0 } key
            && ProviderStore.OptionsOfClient(services, key) is { } http)
            (options.Http, http.Application) = (http, null);
        else if ((section["ConnectionName"] ?? section["ServiceKey"]) is { Length: > 0 } name)
            Parse(
                services.GetService<IConfiguration>()?.GetConnectionString(name)
                ?? throw new OrleansConfigurationException(
                    $"{section.Path} refers to '{name}': set ConnectionStrings:{name}, or register a client with "
                    + "AddKeyedOrleansKvHttp and name it in ServiceKey."),
                options.Http, $"ConnectionStrings:{name}");
    }

    /// <summary>
    /// Parses a connection string such as "a:3000,b:3000;Token=...;CaFile=...". Errors do not quote the string, since
    /// it may contain a token.
    /// </summary>
    private static void Parse(string connectionString, OrleansKvHttpOptions http, string path)
    {
        foreach (var part in Split(connectionString, ';'))
        {
            var pair = part.Split('=', 2, StringSplitOptions.TrimEntries);
            switch (pair.Length == 1 ? "NODES" : pair[0].ToUpperInvariant())
            {
                case "NODES":
                    foreach (var node in Split(pair[^1], ',')) http.Nodes.Add(node);
                    break;
                case "TOKEN":
                    http.Token = pair[1];
                    break;
                case "TOKENFILE":
                    http.TokenFile = pair[1];
                    break;
                case "CAFILE":
                    http.CaFile = pair[1];
                    break;
                case "LEARNNODES" when bool.TryParse(pair[1], out var learns):
                    http.LearnNodes = learns;
                    break;
                case "PREFEROWNER" when bool.TryParse(pair[1], out var prefers):
                    http.PreferOwner = prefers;
                    break;
                default:
                    throw new OrleansConfigurationException(
                        $"{path} has an unknown setting. Write it as \"a:3000,b:3000;Token=...;CaFile=...\"; "
                        + "LearnNodes and PreferOwner are true or false.");
            }
        }
    }

    private static string[] Split(string list, char separator) =>
        list.Split(separator, StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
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
