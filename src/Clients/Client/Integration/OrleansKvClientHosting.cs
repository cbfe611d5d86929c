using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.Metrics;
using OrleansKv;
using OrleansKv.Client;

namespace Microsoft.Extensions.Hosting;

/// <summary>Registers the client as the client integrations of Aspire do. It works without Aspire too.</summary>
public static class OrleansKvClientHosting
{
    /// <summary>
    /// Adds the client over HTTP as <see cref="IKeyValueClient"/>, for a named connection string. It also adds a health
    /// check, and turns on the client's spans and metrics if the program uses OpenTelemetry.
    /// </summary>
    /// <param name="connectionName">
    /// The name in the configuration section "ConnectionStrings"; with Aspire, the name of the resource. If that string
    /// is missing and <paramref name="configure"/> adds no nodes, the host fails at startup.
    /// </param>
    /// <param name="configure">Sets further options, after the connection string has been applied.</param>
    public static IHostApplicationBuilder AddOrleansKvClient(
        this IHostApplicationBuilder builder, string connectionName, Action<OrleansKvHttpOptions>? configure = null) =>
        builder.Add(connectionName, key: null, configure);

    /// <summary>
    /// Like <see cref="AddOrleansKvClient"/>, but adds a client that is injected by [FromKeyedServices(name)].
    /// </summary>
    /// <param name="name">The service key, and the name of the connection string.</param>
    /// <param name="configure">Sets further options, after the connection string has been applied.</param>
    public static IHostApplicationBuilder AddKeyedOrleansKvClient(
        this IHostApplicationBuilder builder, string name, Action<OrleansKvHttpOptions>? configure = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return builder.Add(name, key: name, configure);
    }

    /// <summary>
    /// Adds the keys with a prefix to the configuration, and reloads them when they change. They are read with the
    /// addresses, credentials and other options of the HTTP client that was registered before this call. A slash
    /// separates sections: "config/Shop/Currency" is "Shop:Currency". While the store is unavailable, the last settings
    /// stay in effect.
    /// </summary>
    /// <param name="prefix">What the keys of the settings begin with.</param>
    /// <param name="optional">Whether to start without these settings if the store is unavailable.</param>
    /// <param name="clientName">The name of a keyed client; null for the unnamed client.</param>
    /// <exception cref="InvalidOperationException">
    /// No HTTP client is registered, or its options depend on a service that does not exist yet.
    /// </exception>
    /// <exception cref="StoreUnavailableException">No node answered, and the settings are not optional.</exception>
    /// <exception cref="FormatException">
    /// The JSON document at the prefix itself is malformed, and the settings are not optional.
    /// </exception>
    public static IHostApplicationBuilder AddOrleansKvSettings(
        this IHostApplicationBuilder builder, string prefix = "config/", bool optional = false,
        string? clientName = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var registered = new RegisteredClient(builder, clientName);
        builder.Configuration.Add(registered.Instance is { } client
            ? new SettingsSource(client, prefix, optional)
            : new SettingsSource(registered.CreateOptions(), prefix, optional));
        return builder;
    }

    private static IHostApplicationBuilder Add(
        this IHostApplicationBuilder builder, string connectionName, string? key,
        Action<OrleansKvHttpOptions>? configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(connectionName);
        var (services, configuration) = (builder.Services, builder.Configuration);
        var name = key ?? Options.Options.DefaultName;
        // The string is read late, because a test's host adds its configuration after the registration.
        services.AddOptions<OrleansKvHttpOptions>(name)
            .Configure(options =>
            {
                var path = ConnectionSettings.PathOf(connectionName, configuration);
                if (configuration[path] is { } text) options.Connect(text, path);
                string[] ofString = [.. options.Nodes];
                configure?.Invoke(options);

                // Nodes that were meant as a fallback would make the client fail over between two clusters.
                if (options.Nodes.Intersect(ofString).Any() && options.Nodes.Except(ofString).Any())
                    throw new InvalidOperationException(
                        $"The options of the OrleansKv client add nodes to those of {path}. Add a fallback only if "
                        + "Nodes is empty, or clear Nodes first.");
            })
            .PostConfigure(options =>
            {
                if (options.Nodes.Count == 0)
                    throw new InvalidOperationException(
                        $"The OrleansKv client has no nodes: set ConnectionStrings:{connectionName} to their "
                        + "addresses, such as \"127.0.0.1:3000,127.0.0.1:3001\". With Aspire, add WithReference to "
                        + "this project.");
            });
        services.AddHttpClientOfStore(name);
        // Resolving the client validates its options, unless a test has replaced it and needs no connection string.
        services.AddOptions<StartupCheck>(name)
            .Configure<IServiceProvider>((_, provider) => provider.GetRequiredKeyedService<IKeyValueClient>(key))
            .ValidateOnStart();

        var check = new HealthCheckName(key is null ? "orleanskv-client" : $"orleanskv-client-{key}");
        if (builder.Properties.TryAdd(check, true)) services.AddHealthChecks().AddOrleansKv(check.Name, key);
        builder.Metrics.EnableMetrics(OrleansKvDiagnostics.MeterName);
        AddTracing(services);
        return builder;
    }

    /// <summary>
    /// Subscribes OpenTelemetry to the client's spans, if the program has that library. It is called by reflection,
    /// because a package reference would force its version on every user of the client.
    /// </summary>
    private static void AddTracing(IServiceCollection services)
    {
        var tracing = Type.GetType("OpenTelemetry.Trace.TracerProviderBuilder, OpenTelemetry.Api");
        var extensions = Type.GetType(
            "OpenTelemetry.Trace.OpenTelemetryDependencyInjectionTracingServiceCollectionExtensions, "
            + "OpenTelemetry.Api.ProviderBuilderExtensions");
        if (tracing?.GetMethod("AddSource", [typeof(string[])]) is not { } addSource || extensions is null) return;
        Action<object> subscribe = each => addSource.Invoke(each, [new[] { OrleansKvDiagnostics.ActivitySourceName }]);
        extensions.GetMethods(BindingFlags.Public | BindingFlags.Static)
            .FirstOrDefault(method => method.Name == "ConfigureOpenTelemetryTracerProvider"
                && method.GetParameters() is [_, var callback] && callback.ParameterType.IsInstanceOfType(subscribe))
            ?.Invoke(null, [services, subscribe]);
    }

    /// <summary>Empty options, whose validation runs when the host starts.</summary>
    private sealed class StartupCheck;

    /// <summary>Marks a health check as registered, because the host rejects two with the same name.</summary>
    private sealed record HealthCheckName(string Name);
}
