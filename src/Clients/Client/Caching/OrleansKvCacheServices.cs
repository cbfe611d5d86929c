using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using OrleansKv.Client;
using OrleansKv.Client.Caching;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers a distributed cache that keeps its entries in the store.</summary>
public static class OrleansKvCacheServices
{
    /// <summary>
    /// Adds an <see cref="IDistributedCache"/> on the registered <see cref="IKeyValueClient"/>. Invalid options fail
    /// the start of the host.
    /// </summary>
    public static IServiceCollection AddOrleansKvDistributedCache(
        this IServiceCollection services, Action<OrleansKvCacheOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddOptions<OrleansKvCacheOptions>().Configure(configure ?? (_ => { })).ValidateOnStart();
        return services.AddCache();
    }

    /// <inheritdoc cref="AddOrleansKvDistributedCache(IServiceCollection, Action{OrleansKvCacheOptions}?)"/>
    /// <param name="services">The program's services.</param>
    /// <param name="section">
    /// A configuration section with the properties of <see cref="OrleansKvCacheOptions"/>. An unknown name makes the
    /// host fail at startup.
    /// </param>
    public static IServiceCollection AddOrleansKvDistributedCache(
        this IServiceCollection services, IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(section);
        services.AddOptions<OrleansKvCacheOptions>()
            .Configure(_ => OptionNames.Check(section, OrleansKvCacheOptions.Names))
            .Bind(section)
            .ValidateOnStart();
        return services.AddCache();
    }

    private static IServiceCollection AddCache(this IServiceCollection services)
    {
        services.AddValidator<OrleansKvCacheOptions, OrleansKvCacheOptionsValidator>();
        return services.AddSingleton<IDistributedCache>(s =>
        {
            var options = s.GetRequiredService<IOptions<OrleansKvCacheOptions>>();
            var client = options.Value.ClientName is { } name
                ? s.GetRequiredKeyedService<IKeyValueClient>(name)
                : s.GetRequiredService<IKeyValueClient>();
            return OrleansKvCache.Create(s, client, options);
        });
    }
}
