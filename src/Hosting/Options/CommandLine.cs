using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Options;

/// <summary>The options on the command line of a node: --data FOLDER, or --insecure alone.</summary>
internal static class CommandLine
{
    /// <exception cref="StartException">An argument is unknown, or has no value.</exception>
    public static Setting[] Read(OptionTable table, string[] arguments)
    {
        var given = new Dictionary<string, Setting>(StringComparer.Ordinal);
        for (var i = 0; i < arguments.Length; i++)
        {
            var flag = arguments[i];
            var option = table.All.FirstOrDefault(known => known.Flag == flag)
                ?? throw new StartException($"'{flag}' is not a valid argument: use {Flags(table)}");
            if (option.Kind == OptionKind.Switch) given[flag] = new(option, true, flag);
            else if (++i < arguments.Length) given[flag] = new(option, option.Parse(arguments[i]), flag);
            else throw new StartException($"'{flag}' is not a valid argument without a value: use {option.Allowed}");
        }
        return [.. given.Values];
    }

    private static string Flags(OptionTable table) =>
        string.Join(", ", table.All.Select(option => option.Flag).OfType<string>());
}
