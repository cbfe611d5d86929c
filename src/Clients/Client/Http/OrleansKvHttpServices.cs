using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OrleansKv.Client;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers the client over HTTP.</summary>
public static class OrleansKvHttpServices
{
    private static readonly string Unnamed = Options.Options.DefaultName;

    /// <summary>
    /// Adds the client over HTTP as <see cref="IKeyValueClient"/>. Invalid options fail the start of the host.
    /// Deadlines and retries use real time, whichever TimeProvider is registered.
    /// </summary>
    public static IServiceCollection AddOrleansKvHttp(
        this IServiceCollection services, Action<OrleansKvHttpOptions> configure)
    {
        services.AddChecked(Unnamed, configure);
        return services.AddHttpClientOfStore(Unnamed);
    }

    /// <inheritdoc cref="AddOrleansKvHttp(IServiceCollection, Action{OrleansKvHttpOptions})"/>
    /// <param name="services">The program's services.</param>
    /// <param name="section">
    /// A configuration section with the properties of <see cref="OrleansKvHttpOptions"/>, such as "Nodes" and
    /// "Retry:Deadline", except Json and CreateHandler. "Nodes" is a list or a string with commas; "ConnectionString"
    /// or "ConnectionName" may take its place. An unknown name makes the host fail at startup. A subsection with one
    /// of these three configures another client, and is skipped.
    /// </param>
    public static IServiceCollection AddOrleansKvHttp(
        this IServiceCollection services, IConfiguration section)
    {
        services.AddChecked(Unnamed, section);
        return services.AddHttpClientOfStore(Unnamed);
    }

    /// <inheritdoc cref="AddOrleansKvHttp(IServiceCollection, Action{OrleansKvHttpOptions})"/>
    /// <param name="services">The program's services.</param>
    /// <param name="connectionString">
    /// The addresses of the nodes and any further settings, as in "https://a:3000,https://b:3000;CaFile=ca.crt". The
    /// addresses replace those of an earlier registration.
    /// </param>
    /// <param name="configure">Sets further options, after the connection string has been applied.</param>
    [OverloadResolutionPriority(-1)] // null and default keep their meaning in the other overloads
    public static IServiceCollection AddOrleansKvHttp(
        this IServiceCollection services, string connectionString, Action<OrleansKvHttpOptions>? configure = null) =>
        services.AddOrleansKvHttp(Connecting(connectionString) + configure);

    /// <summary>
    /// Adds a named client over HTTP, injected by [FromKeyedServices(name)]. Its options have the same name.
    /// </summary>
    /// <inheritdoc cref="AddOrleansKvHttp(IServiceCollection, Action{OrleansKvHttpOptions})"/>
    public static IServiceCollection AddKeyedOrleansKvHttp(
        this IServiceCollection services, string name, Action<OrleansKvHttpOptions> configure)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        services.AddChecked(name, configure);
        return services.AddHttpClientOfStore(name);
    }

    /// <inheritdoc cref="AddKeyedOrleansKvHttp(IServiceCollection, string, Action{OrleansKvHttpOptions})"/>
    /// <param name="services">The program's services.</param>
    /// <param name="name">The name of the client.</param>
    /// <param name="section">
    /// A configuration section with the properties of <see cref="OrleansKvHttpOptions"/>. An unknown name makes the
    /// host fail at startup.
    /// </param>
    public static IServiceCollection AddKeyedOrleansKvHttp(
        this IServiceCollection services, string name, IConfiguration section)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        services.AddChecked(name, section);
        return services.AddHttpClientOfStore(name);
    }

    /// <inheritdoc cref="AddKeyedOrleansKvHttp(IServiceCollection, string, Action{OrleansKvHttpOptions})"/>
    /// <param name="services">The program's services.</param>
    /// <param name="name">The name of the client.</param>
    /// <param name="connectionString">The addresses of the nodes and any further settings.</param>
    /// <param name="configure">Sets further options, after the connection string has been applied.</param>
    [OverloadResolutionPriority(-1)] // null and default keep their meaning in the other overloads
    public static IServiceCollection AddKeyedOrleansKvHttp(
        this IServiceCollection services, string name, string connectionString,
        Action<OrleansKvHttpOptions>? configure = null) =>
        services.AddKeyedOrleansKvHttp(name, Connecting(connectionString) + configure);

    /// <summary>Registers the client for the options with this name, and their validator.</summary>
    internal static IServiceCollection AddHttpClientOfStore(this IServiceCollection services, string name)
    {
        services.AddValidator<OrleansKvHttpOptions, OrleansKvHttpOptionsValidator>();
        if (name == Unnamed) services.TryAddSingleton<IKeyValueClient>(s => Make(s, name));
        else services.TryAddKeyedSingleton<IKeyValueClient>(name, (s, _) => Make(s, name));
        return services;
    }

    private static Action<OrleansKvHttpOptions> Connecting(string connectionString)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(connectionString);
        return options => options.Connect(connectionString, "The connection string");
    }

    private static void AddChecked(
        this IServiceCollection services, string name, Action<OrleansKvHttpOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        services.AddOptions<OrleansKvHttpOptions>(name).Configure(configure).ValidateOnStart();
    }

    private static void AddChecked(this IServiceCollection services, string name, IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(section);
        services.AddOptions<OrleansKvHttpOptions>(name).ValidateOnStart();
        // The Orleans providers recognize a registered client by this type of step.
        services.AddSingleton<IConfigureOptions<OrleansKvHttpOptions>>(
            s => new ConfigureNamedOptions<OrleansKvHttpOptions>(
                name, options => HttpSettings.Apply(section, s.GetService<IConfiguration>(), options)));
    }

    private static HttpKeyValueClient Make(IServiceProvider services, string name) => new(
        services.GetRequiredService<IOptionsMonitor<OrleansKvHttpOptions>>().Get(name),
        services.GetService<ILogger<HttpKeyValueClient>>(),
        RealClock.Time);
}

/// <summary>
/// The HTTP client options that can be read from configuration, other than the <see cref="ConnectionSettings"/>. They
/// need their own class because the generated binder, which ahead-of-time compilation requires, cannot skip a property.
/// </summary>
internal sealed class HttpSettings
{
    public static readonly string[] Names =
    [
        ConnectionSettings.Nodes, ConnectionSettings.ConnectionString, ConnectionSettings.ConnectionName,
        .. ConnectionSettings.HttpOptions, nameof(Retry), nameof(WatchSilence), nameof(Application),
    ];

    public RetryPolicy Retry { get; set; } = new();

    public TimeSpan WatchSilence { get; set; }

    public string? Application { get; set; }

    /// <param name="ofHost">The host's configuration, for named connection strings; may be null.</param>
    /// <exception cref="InvalidOperationException">A name is unknown, or a value has the wrong type.</exception>
    public static void Apply(IConfiguration section, IConfiguration? ofHost, OrleansKvHttpOptions options)
    {
        OptionNames.Check(section, Names, isOther: IsClient);
        OptionNames.Check(section.GetSection(nameof(Retry)), OptionNames.OfRetries);
        options.Apply(ConnectionSettings.Read(section, ConnectionSettings.Nodes, ofHost));
        var settings = new HttpSettings { Retry = options.Retry, WatchSilence = options.WatchSilence };
        section.Bind(settings);
        (options.Retry, options.WatchSilence) = (settings.Retry, settings.WatchSilence);
        options.Application = settings.Application ?? options.Application;
    }

    /// <summary>
    /// Whether a subsection configures a named client, which may be nested in the default client's section.
    /// </summary>
    private static bool IsClient(IConfigurationSection section) =>
        ConnectionSettings.AreIn(section, ConnectionSettings.Nodes);
}
