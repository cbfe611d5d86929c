using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Providers;
using OrleansKv.Providers;
using OrleansKv.Streaming;

[assembly: RegisterProvider(ProviderSections.Type, "Streaming", "Silo", typeof(StreamingSection))]
[assembly: RegisterProvider(ProviderSections.Type, "Streaming", "Client", typeof(StreamingSection))]

namespace OrleansKv.Streaming;

/// <summary>Adds a provider for its section below "Orleans:Streaming" in the configuration.</summary>
internal sealed class StreamingSection : IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        Read(builder.AddOrleansKvStreams(name!).Services, name, configurationSection);

    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) =>
        Read(builder.AddOrleansKvStreams(name!).Services, name, configurationSection);

    private static void Read(IServiceCollection services, string? name, IConfigurationSection section) =>
        services.Read<OrleansKvStreamOptions>(name, section, "Retention", "QueueCount").Configure(options =>
        {
            options.Retention = section.GetValue("Retention", options.Retention);
            options.QueueCount = section.GetValue("QueueCount", options.QueueCount);
        });
}
