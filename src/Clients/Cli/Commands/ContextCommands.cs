using System.CommandLine;
using System.CommandLine.Completions;
using OrleansKv.Cli.Clusters;
using static OrleansKv.Cli.Commands.ClientOptions;

namespace OrleansKv.Cli.Commands;

/// <summary>Defines 'kv context' with its subcommands add, use, list and remove.</summary>
internal static class ContextCommands
{
    private const int LongestName = 64;

    public static Command All(Terminal terminal)
    {
        const string does = "Name remote clusters, and switch between them.";
        var context = new Command("context", does) { NewJson() };
        context.SetAction(parsed => List(terminal, IsJson(parsed)));
        context.Subcommands.Add(Add(terminal));
        context.Subcommands.Add(Use(terminal));
        var list = new Command("list", "List the contexts; * marks the current one.") { NewJson() };
        list.SetAction(parsed => List(terminal, IsJson(parsed)));
        context.Subcommands.Add(list);
        context.Subcommands.Add(Remove(terminal));
        return context;
    }

    /// <summary>Completes the names of contexts; a file that cannot be read offers none.</summary>
    public static IEnumerable<CompletionItem> Names(Func<string, string?> environment)
    {
        try
        {
            return ContextFile.Read(environment).Contexts.Keys.Prepend(Context.Local)
                .Select(name => new CompletionItem(name));
        }
        catch (Exception e) when (e is CliException or IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    private static Command Add(Terminal terminal)
    {
        var name = new Argument<string>("name") { Description = "Letters, digits, hyphens, dots and underscores." };
        var servers = new Argument<string>("servers")
        {
            Description = "A comma-separated list of nodes, each host:port or a URL.",
        };
        var ca = new Option<string?>("--ca")
        {
            Description = "The file with the cluster's CA certificates.",
            HelpName = "file",
        };
        var token = new Option<string?>("--token-file")
        {
            Description = "The file with the access token. Only the file name is stored.",
            HelpName = "file",
        };
        var only = new Option<bool>("--fixed")
        {
            Description = "Use only these servers, and do not discover other nodes.",
        };
        var add = new Command("add", "Add a named cluster.") { name, servers, ca, token, only, NewJson() };
        add.SetAction(parsed => Add(
            terminal, parsed.GetRequiredValue(name),
            new(Target.Split(parsed.GetRequiredValue(servers)), ValueIn<string?>(parsed, ca.Name),
                ValueIn<string?>(parsed, token.Name), parsed.GetValue(only) ? true : null),
            IsJson(parsed)));
        return add;
    }

    private static int Add(Terminal terminal, string name, Context context, bool json)
    {
        var file = ContextFile.Read(terminal.Environment);
        if (name == Context.Local)
            throw CliException.Usage($"'{name}' always means the nodes on this machine: choose another name.");
        if (name.Length > LongestName || !name.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.' or '_'))
            throw CliException.Usage(
                $"'{name}' cannot be a name: use up to {LongestName} letters, digits, hyphens, dots and underscores.");
        if (file.Contexts.ContainsKey(name))
            throw CliException.Usage($"There is already a context '{name}': 'kv context remove {name}' removes it.");
        var nodes = context.Nodes();
        if (nodes.Count == 0) throw CliException.Usage("Name at least one server: host:port or a URL.");
        if (context.Servers.Any(Server.HasCredentials))
            throw CliException.Usage("A URL with a password would be stored: use --token-file.");
        if (context.TokenFile is not null && !nodes.All(node => node.IsEncrypted))
            throw CliException.Usage("A token is sent only over TLS: use https:// URLs, or leave --token-file out.");
        file.Contexts[name] = new(
            [.. nodes.Select(node => node.Address)], Existing(context.Ca), Existing(context.TokenFile),
            context.Fixed);
        file.Write(terminal.Environment);
        Report(terminal, json, name, $"Added. 'kv context use {name}' makes all commands use it.");
        return ExitCode.Ok;
    }

    /// <returns>The full path, because commands run in other folders.</returns>
    private static string? Existing(string? file) => file is null ? null
        : File.Exists(file) ? Path.GetFullPath(file)
        : throw CliException.Usage($"There is no file {file}.");

    private static Command Use(Terminal terminal)
    {
        var name = NameOf(terminal, "A context; 'local' is the cluster on this machine.");
        var use = new Command("use", "Set the cluster that commands use by default.") { name, NewJson() };
        use.SetAction(parsed =>
        {
            var file = ContextFile.Read(terminal.Environment);
            var chosen = parsed.GetRequiredValue(name);
            var isLocal = chosen == Context.Local;
            var where = isLocal ? "the nodes on this machine" : string.Join(", ", file[chosen].Nodes());
            (file with { Current = isLocal ? null : chosen }).Write(terminal.Environment);
            Report(terminal, IsJson(parsed), chosen, $"Commands use '{chosen}' now: {where}.");
            foreach (var variable in new[] { "KV_SERVERS", "KV_CONTEXT" })
                if (terminal.Environment(variable) is { Length: > 0 })
                    terminal.Error.WriteLine(
                        $"This has no effect in this shell: {variable} is set and takes precedence.");
            return ExitCode.Ok;
        });
        return use;
    }

    private static Command Remove(Terminal terminal)
    {
        var name = NameOf(terminal, "A context.");
        var remove = new Command("remove", "Remove a context, but not its cluster or its files.") { name, NewJson() };
        remove.SetAction(parsed =>
        {
            var file = ContextFile.Read(terminal.Environment);
            var removed = parsed.GetRequiredValue(name);
            if (removed == Context.Local)
                throw CliException.Usage($"'{removed}' is not a context, but the nodes on this machine.");
            _ = file[removed];
            file.Contexts.Remove(removed);
            var wasInUse = file.Current == removed;
            (wasInUse ? file with { Current = null } : file).Write(terminal.Environment);
            var now = wasInUse ? " Commands use the nodes on this machine now." : "";
            Report(terminal, IsJson(parsed), removed, $"Removed.{now}");
            return ExitCode.Ok;
        });
        return remove;
    }

    private static int List(Terminal terminal, bool json)
    {
        var file = ContextFile.Read(terminal.Environment);
        var inUse = Target.InUse(terminal.Environment) ?? Context.Local;
        var width = file.Contexts.Keys.Append(Context.Local).Max(name => name.Length);
        Show(Context.Local, null);
        foreach (var (name, context) in file.Contexts) Show(name, context);
        return ExitCode.Ok;

        void Show(string name, Context? context)
        {
            var servers = context is null ? "the nodes on this machine" : string.Join(", ", context.Servers);
            if (!json) terminal.Out.WriteLine($"{(name == inUse ? '*' : ' ')} {name.PadRight(width)}  {servers}");
            else Print.Json(terminal.Out, w =>
            {
                w.WriteString("name", name);
                w.WriteBoolean("inUse", name == inUse);
                w.WriteStartArray("servers");
                foreach (var server in context?.Servers ?? []) w.WriteStringValue(server);
                w.WriteEndArray();
                if (context?.Ca is { } ca) w.WriteString("ca", ca);
                if (context?.TokenFile is { } token) w.WriteString("tokenFile", token);
            });
        }
    }

    private static void Report(Terminal terminal, bool json, string name, string text)
    {
        if (json) Print.Json(terminal.Out, w => w.WriteString("name", name));
        else terminal.Out.WriteLine(text);
    }

    private static Argument<string> NameOf(Terminal terminal, string description)
    {
        var name = new Argument<string>("name") { Description = description, HelpName = "name" };
        name.CompletionSources.Add(_ => Names(terminal.Environment));
        return name;
    }
}
