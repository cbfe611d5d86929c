using System.Text.Json;
using System.Text.Json.Nodes;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Options;

/// <summary>
/// The options that were given to a node. Those of the command line override the environment variables, which
/// override the cluster file.
/// </summary>
public sealed class Settings
{
    private static readonly JsonSerializerOptions Format = new(JsonSerializerDefaults.Web);

    private readonly Dictionary<string, Setting> _given = new(StringComparer.Ordinal);

    private Settings(string? file, OptionProblems problems, params IEnumerable<Setting>[] layers)
    {
        (File, Problems) = (file, problems);
        foreach (var layer in layers) Add([.. layer]);
        foreach (var wrong in _given.Values.Where(setting => setting.Problem() is not null).ToArray())
        {
            problems.Add(wrong.Problem()!);
            _given.Remove(wrong.Option.Name);
        }
    }

    /// <summary>The cluster file; null if there is none.</summary>
    public string? File { get; }

    /// <summary>What is wrong with them, as far as it has been found.</summary>
    public OptionProblems Problems { get; }

    /// <summary>The names of the options that were given.</summary>
    public IEnumerable<string> Names => _given.Keys;

    /// <summary>Null if the option was not given, or not with a valid value.</summary>
    public Setting? this[string name] => _given.GetValueOrDefault(name);

    /// <exception cref="StartException">An argument is unknown; the others may not mean what they say.</exception>
    public static Settings Read(OptionTable table, string[] arguments, Machine machine)
    {
        var problems = new OptionProblems();
        var flags = CommandLine.Read(table, arguments);
        var variables = new EnvironmentVariables(table, problems).Read(machine.Variables);
        var named = flags.Concat(variables).FirstOrDefault(setting => setting.Option.Name == "config");
        var file = named?.Shown
            ?? (System.IO.File.Exists(OptionTable.DefaultConfig) ? OptionTable.DefaultConfig : null);
        var content = file is null ? [] : new FileContent(table, problems, file).Read();
        return new(file, problems, content, variables, flags);
    }

    /// <summary>The cluster file alone.</summary>
    public static Settings Read(string file)
    {
        var problems = new OptionProblems();
        return new(file, problems, new FileContent(new OptionTable(), problems, file).Read());
    }

    /// <returns>Null if the option was not given.</returns>
    internal string? Text(string name) => this[name]?.Value.GetValue<string>();

    /// <summary>Where the value is, for messages; the name of the option if it has its default.</summary>
    public string Where(string name) => this[name]?.Where ?? name;

    /// <returns>Null if no option of the section was given.</returns>
    internal JsonObject? Section(string name)
    {
        var prefix = name + ".";
        var given = _given.Values.Where(s => s.Option.Name.StartsWith(prefix, StringComparison.Ordinal)).ToArray();
        return given.Length == 0 ? null : new(given.Select(setting => new KeyValuePair<string, JsonNode?>(
            setting.Option.Name[prefix.Length..], setting.Value.DeepClone())));
    }

    /// <inheritdoc cref="Section(string)"/>
    internal T? Section<T>(string name) where T : class => Section(name)?.Deserialize<T>(Format);

    /// <summary>"membership" is a word or a database; the higher layer decides which.</summary>
    private void Add(Setting[] layer)
    {
        foreach (var setting in layer)
            foreach (var lower in _given.Values.Where(s => IsPart(s, setting) || IsPart(setting, s)).ToArray())
                _given.Remove(lower.Option.Name);
        foreach (var setting in layer) _given[setting.Option.Name] = setting;
        foreach (var whole in layer)
            if (layer.FirstOrDefault(part => IsPart(part, whole)) is { } part)
                Problems.Add($"{whole.Where} and {part.Where} exclude each other: use one of them");
    }

    private static bool IsPart(Setting part, Setting whole) =>
        part.Option.Name.StartsWith(whole.Option.Name + ".", StringComparison.Ordinal);
}

/// <summary>A value that was given for an option.</summary>
/// <param name="Source">The flag, the variable or the cluster file that has it.</param>
public sealed record Setting(NodeOption Option, JsonNode Value, string Source)
{
    /// <summary>True: the source is the cluster file.</summary>
    public bool IsFromFile { get; init; }

    /// <summary>For messages: what has the value.</summary>
    public string Where => IsFromFile ? $"{Option.Name} in {Source}" : Source;

    /// <summary>The value as people read it; never a secret.</summary>
    public string Shown => Option.IsSecret ? "(secret)" : Value.GetValueKind() switch
    {
        JsonValueKind.String => Value.GetValue<string>(),
        JsonValueKind.Array when Option.Kind == OptionKind.List => string.Join(", ", Value.AsArray()),
        _ => Value.ToJsonString(),
    };

    /// <returns>Null if the option allows the value.</returns>
    public string? Problem()
    {
        if (Option.Allows(Value)) return null;
        if (Option.Kind != OptionKind.Number) return $"{Where} is '{Shown}': use {Option.Allowed}";
        var isWhole = Value.GetValueKind() == JsonValueKind.Number && Value.AsValue().TryGetValue(out long _);
        return $"{Where} is {(isWhole ? Shown : $"'{Shown}', which is not a whole number in digits")}:"
            + $" set it to a value from {Option.Allowed}";
    }
}

/// <summary>Collects what is wrong, so that an operator sees everything at the first attempt.</summary>
public sealed class OptionProblems
{
    private readonly List<string> _found = [];

    public IReadOnlyList<string> Found => _found;

    public void Add(string problem) => _found.Add(problem);

    /// <returns>The default if the function finds a problem.</returns>
    public T? Collect<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (StartException e)
        {
            _found.AddRange(e.Problems);
            return default;
        }
    }

    /// <exception cref="StartException">There are problems.</exception>
    public void ThrowIfAny()
    {
        if (_found.Count > 0) throw new StartException(_found);
    }
}
