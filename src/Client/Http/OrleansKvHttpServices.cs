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
        return services.AddClient();
    }

    /// <inheritdoc cref="AddOrleansKvHttp(IServiceCollection, Action{OrleansKvHttpOptions})"/>
    /// <param name="services">The program's services.</param>
    /// <param name="section">
    /// A configuration section with the properties of <see cref="OrleansKvHttpOptions"/>, such as "Nodes" and
    /// "Retry:Deadline", except Json and CreateHandler. An unknown name makes the host fail at startup. A subsection
    /// with its own "Nodes" configures another client, and is skipped.
    /// </param>
    public static IServiceCollection AddOrleansKvHttp(
        this IServiceCollection services, IConfiguration section)
    {
        services.AddChecked(Unnamed, section);
        return services.AddClient();
    }

    /// <summary>
    /// Adds a named client over HTTP, injected by [FromKeyedServices(name)]. Its options have the same name.
    /// </summary>
    /// <inheritdoc cref="AddOrleansKvHttp(IServiceCollection, Action{OrleansKvHttpOptions})"/>
    public static IServiceCollection AddKeyedOrleansKvHttp(
        this IServiceCollection services, string name, Action<OrleansKvHttpOptions> configure)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        services.AddChecked(name, configure);
        return services.AddClient(name);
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
        return services.AddClient(name);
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
        services.AddOptions<OrleansKvHttpOptions>(name)
            .Configure(o => HttpSettings.Apply(section, o))
            .ValidateOnStart();
    }

    private static IServiceCollection AddClient(this IServiceCollection services)
    {
        services.AddValidator<OrleansKvHttpOptions, OrleansKvHttpOptionsValidator>();
        services.TryAddSingleton<IKeyValueClient>(s => Make(s, Unnamed));
        return services;
    }

    private static IServiceCollection AddClient(this IServiceCollection services, string name)
    {
        services.AddValidator<OrleansKvHttpOptions, OrleansKvHttpOptionsValidator>();
        services.TryAddKeyedSingleton<IKeyValueClient>(name, (s, _) => Make(s, name));
        return services;
    }

    private static HttpKeyValueClient Make(IServiceProvider services, string name) => new(
        services.GetRequiredService<IOptionsMonitor<OrleansKvHttpOptions>>().Get(name),
        services.GetService<ILogger<HttpKeyValueClient>>(),
        RealClock.Time);
}

/// <summary>
/// The HTTP client options that can be read from configuration. They need their own class because the generated binder,
/// which ahead-of-time compilation requires, cannot skip a property.
/// </summary>
internal sealed class HttpSettings
{
    public static readonly string[] Names =
    [
        nameof(Nodes), nameof(Retry), nameof(WatchSilence), nameof(CaFile), nameof(Token), nameof(Application),
        nameof(LearnNodes), nameof(PreferOwner), nameof(TokenFile),
    ];

    public IList<string> Nodes { get; } = [];

    public RetryPolicy Retry { get; set; } = new();

    public TimeSpan WatchSilence { get; set; }

    public string? CaFile { get; set; }

    public string? Token { get; set; }

    public string? TokenFile { get; set; }

    public string? Application { get; set; }

    public bool? LearnNodes { get; set; }

    public bool? PreferOwner { get; set; }

    /// <exception cref="InvalidOperationException">A name is unknown, or a value has the wrong type.</exception>
    public static void Apply(IConfiguration section, OrleansKvHttpOptions options)
    {
        OptionNames.Check(section, Names, isOther: IsClient);
        OptionNames.Check(section.GetSection(nameof(Retry)), OptionNames.OfRetries);
        var settings = new HttpSettings { Retry = options.Retry, WatchSilence = options.WatchSilence };
        section.Bind(settings);
        foreach (var node in settings.Nodes) options.Nodes.Add(node);
        (options.Retry, options.WatchSilence) = (settings.Retry, settings.WatchSilence);
        (options.CaFile, options.Token) = (settings.CaFile ?? options.CaFile, settings.Token ?? options.Token);
        options.TokenFile = settings.TokenFile ?? options.TokenFile;
        options.Application = settings.Application ?? options.Application;
        if (settings.LearnNodes is { } learns) options.LearnNodes = learns;
        options.PreferOwner = settings.PreferOwner ?? options.PreferOwner;
    }

    /// <summary>
    /// Whether a subsection configures a named client, which may be nested in the default client's section.
    /// </summary>
    private static bool IsClient(IConfigurationSection section) => section.GetSection(nameof(Nodes)).Exists();
}
