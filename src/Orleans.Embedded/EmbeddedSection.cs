using Microsoft.Extensions.Configuration;
using Orleans.Configuration;
using Orleans.Providers;
using OrleansKv.Client;
using OrleansKv.Embedded;

[assembly: RegisterProvider(EmbeddedSection.Type, "Clustering", "Silo", typeof(EmbeddedSection))]
[assembly: RegisterProvider(EmbeddedSection.Type, "Clustering", "Client", typeof(EmbeddedSection))]

namespace OrleansKv.Embedded;

/// <summary>UseOrleansKv from the section "Orleans:Clustering". An Orleans client can have the same section.</summary>
internal sealed class EmbeddedSection : IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    /// <summary>The value of "ProviderType".</summary>
    public const string Type = "OrleansKvEmbedded";

    private const string Directory = "UseGrainDirectory";

    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.UseOrleansKv(o => Read(configurationSection, o), configurationSection.GetValue(Directory, true));

    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.UseOrleansKvClustering(options =>
        {
            var store = new OrleansKvEmbeddedOptions();
            Read(configurationSection, store);
            (store.Self, store.DataFolder) = (null, null);
            if ((store.HttpPort is null ? "An Orleans client needs HttpPort, here and in the silos." : store.Problem())
                is { } problem)
                throw new OrleansConfigurationException($"{configurationSection.Path} is not valid. {problem}");
            options.Http = store.ToClient(null);
        });

    private static void Read(IConfigurationSection section, OrleansKvEmbeddedOptions options)
    {
        var properties = typeof(OrleansKvEmbeddedOptions).GetProperties();
        OptionNames.Check(section, ["ProviderType", Directory, .. properties.Select(property => property.Name)]);
        foreach (var property in properties)
        {
            var given = section.GetSection(property.Name);
            if (property.GetValue(options) is IList<string> list)
                foreach (var entry in Entries(given))
                    list.Add(entry.Trim());
            else if (given.GetChildren().Any())
                throw new OrleansConfigurationException($"{given.Path} must be a single value.");
            // An empty variable of the environment turns off what a file has set.
            else if (given.Value is { Length: > 0 })
                property.SetValue(options, given.Get(property.PropertyType));
        }
    }

    /// <summary>One string with commas, which overrides a list from another source. Empty entries count.</summary>
    private static IEnumerable<string> Entries(IConfigurationSection list) => list.Value switch
    {
        null => list.GetChildren().Select(entry => entry.Value ?? ""),
        "" => [],
        var text => text.Split(','),
    };
}
