using System.Text.Json;
using System.Text.Json.Nodes;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Options;

/// <summary>
/// The options that were given to a node. Those of the command line override the environment variables, which
/// override the cluster file.
/// </summary>
internal sealed class Settings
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

    /// <summary>The configuration errors found so far.</summary>
    public OptionProblems Problems { get; }

    /// <summary>The names of the options that were given.</summary>
    public IEnumerable<string> Names => _given.Keys;

    /// <summary>The setting of an option; null if it was not given, or its value is invalid.</summary>
    public Setting? this[string name] => _given.GetValueOrDefault(name);

    /// <summary>Reads the options from the cluster file, the environment and the command line.</summary>
    /// <exception cref="StartException">
    /// An argument is unknown or lacks its value, so the rest of the command line cannot be trusted.
    /// </exception>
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

    /// <summary>Reads only the cluster file, without overrides from the environment or the command line.</summary>
    public static Settings Read(string file)
    {
        var problems = new OptionProblems();
        return new(file, problems, new FileContent(new OptionTable(), problems, file).Read());
    }

    /// <returns>The option's text; null if the option was not given.</returns>
    internal string? Text(string name) => this[name]?.Value.GetValue<string>();

    /// <summary>
    /// Describes where an option was set, for error messages. Returns only its name if it was not set.
    /// </summary>
    public string Where(string name) => this[name]?.Where ?? name;

    /// <returns>The section's given options; null if there are none.</returns>
    internal JsonObject? Section(string name)
    {
        var prefix = name + ".";
        var given = _given.Values.Where(s => s.Option.Name.StartsWith(prefix, StringComparison.Ordinal)).ToArray();
        return given.Length == 0 ? null : new(given.Select(setting => new KeyValuePair<string, JsonNode?>(
            setting.Option.Name[prefix.Length..], setting.Value.DeepClone())));
    }

    /// <inheritdoc cref="Section(string)"/>
    internal T? Section<T>(string name) where T : class => Section(name)?.Deserialize<T>(Format);

    /// <summary>
    /// Applies a layer of settings over the earlier ones. "membership" may be a single value or a section, and either
    /// form replaces the other form from an earlier layer.
    /// </summary>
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
internal sealed record Setting(NodeOption Option, JsonNode Value, string Source)
{
    /// <summary>Whether the value comes from the cluster file.</summary>
    public bool IsFromFile { get; init; }

    /// <summary>
    /// Where the value was set, for error messages: the flag, the variable, or the option's name and file.
    /// </summary>
    public string Where => IsFromFile ? $"{Option.Name} in {Source}" : Source;

    /// <summary>The value formatted for display. A secret is masked.</summary>
    public string Shown => Option.IsSecret ? "(secret)" : Value.GetValueKind() switch
    {
        JsonValueKind.String => Value.GetValue<string>(),
        JsonValueKind.Array when Option.Kind == OptionKind.List => string.Join(", ", Value.AsArray()),
        _ => Value.ToJsonString(),
    };

    /// <returns>The error message; null if the option allows the value.</returns>
    public string? Problem()
    {
        if (Option.Allows(Value)) return null;
        if (Option.Kind != OptionKind.Number) return $"{Where} is '{Shown}': use {Option.Allowed}";
        var isWhole = Value.GetValueKind() == JsonValueKind.Number && Value.AsValue().TryGetValue(out long _);
        return $"{Where} is {(isWhole ? Shown : $"'{Shown}', which is not a whole number in digits")}:"
            + $" set it to a value from {Option.Allowed}";
    }
}

/// <summary>Collects configuration errors, so that an operator sees all of them at the first attempt.</summary>
internal sealed class OptionProblems
{
    private readonly List<string> _found = [];

    public IReadOnlyList<string> Found => _found;

    public void Add(string problem) => _found.Add(problem);

    /// <summary>Runs a function, and collects its configuration errors instead of throwing them.</summary>
    /// <returns>The function's result; the default value after an error.</returns>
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
