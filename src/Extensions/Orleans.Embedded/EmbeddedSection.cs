using Microsoft.Extensions.Configuration;
using Orleans.Configuration;
using Orleans.Providers;
using OrleansKv.Client;
using OrleansKv.Embedded;
using OrleansKv.Providers;

[assembly: RegisterProvider(EmbeddedSection.Type, "Clustering", "Silo", typeof(EmbeddedSection))]

namespace OrleansKv.Embedded;

/// <summary>Calls UseOrleansKv with the options in the configuration section "Orleans:Clustering".</summary>
internal sealed class EmbeddedSection : IProviderBuilder<ISiloBuilder>
{
    /// <summary>The "ProviderType" that selects the embedded store in Orleans' configuration.</summary>
    public const string Type = EmbeddedClientSection.Type;

    private const string Directory = "UseGrainDirectory";

    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.UseOrleansKv(o => Read(configurationSection, o), configurationSection.GetValue(Directory, true));

    private static void Read(IConfigurationSection section, OrleansKvEmbeddedOptions options)
    {
        var properties = typeof(OrleansKvEmbeddedOptions).GetProperties();
        OptionNames.Check(section, ["ProviderType", Directory, .. properties.Select(property => property.Name)]);
        foreach (var property in properties)
        {
            var given = section.GetSection(property.Name);
            if (property.GetValue(options) is IList<string> list)
                foreach (var entry in EmbeddedClientSection.Entries(given))
                    list.Add(entry);
            else if (given.GetChildren().Any())
                throw new OrleansConfigurationException($"{given.Path} must be a single value.");
            // Skip empty values, so that an empty environment variable can undo a setting from a file.
            else if (given.Value is { Length: > 0 })
                property.SetValue(options, given.Get(property.PropertyType));
        }
    }
}
