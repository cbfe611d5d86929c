using Microsoft.Extensions.Configuration;

namespace OrleansKv.Client;

/// <summary>
/// The options that can be set in a configuration. A class of its own, because the generated binder, which programs
/// compiled ahead of time need, cannot skip a property.
/// </summary>
internal sealed class HttpSettings
{
    public static readonly string[] Names =
        [nameof(Nodes), nameof(Retry), nameof(WatchSilence), nameof(CaFile), nameof(Token), nameof(Application)];

    public IList<string> Nodes { get; } = [];

    public RetryPolicy Retry { get; set; } = new();

    public TimeSpan WatchSilence { get; set; }

    public string? CaFile { get; set; }

    public string? Token { get; set; }

    public string? Application { get; set; }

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
        options.Application = settings.Application ?? options.Application;
    }

    /// <summary>The section of a named client may be inside that of the client without a name.</summary>
    private static bool IsClient(IConfigurationSection section) => section.GetSection(nameof(Nodes)).Exists();
}
