using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Clusters;

/// <summary>The cluster that a command talks to.</summary>
/// <param name="Name">The context; null: the cluster on this machine, or servers that the user named.</param>
/// <param name="Home">The local cluster, with the credentials for the target.</param>
internal sealed record Target(string? Name, Home Home, ServerChoice Servers)
{
    /// <summary>
    /// Whether the target is all nodes in the local cluster file, because no server or context was named.
    /// </summary>
    public bool IsWholeLocalCluster { get; private init; }

    /// <summary>
    /// Whether commands may fail over to nodes beyond the listed servers, including nodes that are added later.
    /// </summary>
    public bool Follows { get; private init; }

    /// <summary>Whether a server's URL includes a user name or password, which kv does not send.</summary>
    public bool HasCredentials { get; private init; }

    /// <summary>Separates the servers in KV_SERVERS and in 'context add'.</summary>
    public const char Separator = ',';

    /// <summary>
    /// Chooses the target from the first of these that is set: --server, --context, KV_SERVERS, KV_CONTEXT, the context
    /// in use, the local cluster. A context's credentials are used only for its own servers.
    /// </summary>
    public static Target Of(Terminal terminal, TargetOptions options)
    {
        var names = options.Servers is { Count: > 0 } || options.Context is not null
            ? options.Servers
            : Split(terminal.Environment("KV_SERVERS") ?? "");
        if (names.FirstOrDefault(IsBrokenUrl) is { } broken) throw CliException.Usage(Server.ProblemOf(broken));
        var name = options.Context ?? InUse(terminal.Environment);
        if (name is null or Context.Local) return Local(terminal, options, names);
        var context = ContextFile.Read(terminal.Environment)[name];
        var home = Home.Of(terminal, options.Ca, options.TokenFile, context);
        if (names.Count == 0)
            return new(name, home, new(context.Nodes(), Failover: true)) { Follows = context.Fixed != true };
        var found = names.Select(context.Find).OfType<Server>().ToArray();
        if (found.Length == names.Count) return new(name, home, new(found, Failover: found.Length > 1));
        return options.Context is null
            ? Local(terminal, options, names)
            : throw CliException.Usage(
                $"The context '{name}' has no server '{Server.Masked(names.First(n => context.Find(n) is null))}': "
                + $"use {string.Join(", ", context.Nodes())}.");
    }

    /// <summary>The context that applies without --context.</summary>
    /// <returns>The context's name; null for the local cluster.</returns>
    public static string? InUse(Func<string, string?> environment)
    {
        var name = environment("KV_CONTEXT") is { Length: > 0 } named ? named : ContextFile.Read(environment).Current;
        return name == Context.Local ? null : name;
    }

    /// <returns>A source of further nodes to fail over to; null unless <see cref="Follows"/> is set.</returns>
    public IMoreServers? More(Terminal terminal) => !Follows ? null
        : Name is null ? new LocalServers(Home)
        : new ContextServers(Servers.Servers, Home.Access, terminal);

    public static string[] Split(string servers) =>
        servers.Split(Separator, StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private static bool IsBrokenUrl(string name) =>
        name.AsSpan().ContainsAny('/', '@') && Server.FromAddress(name) is null;

    private static Target Local(Terminal terminal, TargetOptions options, IReadOnlyList<string> names)
    {
        var home = Home.Of(terminal, options.Ca, options.TokenFile);
        return new(null, home, Choose(home, names))
        {
            IsWholeLocalCluster = names.Count == 0,
            HasCredentials = names.Any(Server.HasCredentials),
            Follows = names.Count <= 1, // from one node of the cluster file, the prompt continues at the others
        };
    }

    /// <summary>Resolves server names or addresses. If none are given, returns all nodes in the cluster file.</summary>
    private static ServerChoice Choose(Home home, IReadOnlyList<string> names)
    {
        var addresses = names.Select(Server.FromAddress).OfType<Server>().ToList();
        if (names.Count > 0 && addresses.Count == names.Count)
            return new(addresses, Failover: names.Count > 1);
        var known = home.Cluster().Servers();
        if (names.Count == 0) return new(known, Failover: true);
        return new([.. names.Select(n => Find(known, n))], Failover: names.Count > 1);
    }

    private static Server Find(IReadOnlyList<Server> known, string name) =>
        ServerNames.Find(known, name)
        ?? Server.FromAddress(name)
        ?? throw CliException.Usage(
            $"There is no server '{name}': use {string.Join(", ", known.Select(s => s.Name))}, host:port or a URL.");
}

/// <summary>The options that choose a cluster, as given; null or empty: not given.</summary>
internal sealed record TargetOptions(
    IReadOnlyList<string> Servers, string? Context = null, string? Ca = null, string? TokenFile = null);
