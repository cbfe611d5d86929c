using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Serialization;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.TypeSystem;

namespace OrleansKv.Streaming;

/// <summary>
/// Lets [Alias("Former.Name")] find the events that were stored before their class had an alias. Orleans has written
/// those as "Former.Name,Assembly", and matches an alias only without an assembly.
/// </summary>
internal sealed partial class FormerTypeNames(IOptions<TypeManifestOptions> manifest, IServiceProvider services)
    : ITypeConverter
{
    public bool TryFormat(Type type, out string formatted)
    {
        formatted = null!;
        return false;
    }

    public bool TryParse(string formatted, out Type type)
    {
        var aliased = Qualified().Replace(formatted, name =>
            manifest.Value.WellKnownTypeAliases.ContainsKey(name.Groups["class"].Value)
            && !services.GetRequiredService<TypeResolver>().TryResolveType(name.Result("${class}${assembly}"), out _)
                ? name.Result("${class}${brackets}")
                : name.Value);
        type = null!;
        return aliased != formatted && services.GetRequiredService<TypeConverter>().TryParse(aliased, out type!);
    }

    /// <summary>Matches an assembly-qualified class or array name, alone or as an argument of a generic type.</summary>
    [GeneratedRegex(@"(?<=^|\[)(?<class>[^\[\],]+)(?<brackets>(\[,*\])*)(?<assembly>,[^\[\],]+)")]
    private static partial Regex Qualified();
}
