namespace OrleansKv.Cli.Clusters;

/// <summary>
/// The folder of a local cluster: cluster.json and, for each node, its data folder, log and pid file.
/// </summary>
/// <param name="isNamed">The user chose this folder: the default addresses must not be used in its place.</param>
internal sealed class Home(string folder, bool isNamed = false)
{
    private Access? _access;

    public string Folder { get; } = folder;

    /// <summary>The systemd service that runs the node of this machine; null: kv starts and stops the nodes.</summary>
    private string? Service { get; init; }

    public string ConfigurationPath => Path.Combine(Folder, "cluster.json");

    public string DataFolder(string node) => Path.Combine(Folder, node);

    public string LogPath(string node) => Path.Combine(Folder, node + ".log");

    /// <summary>
    /// Whether the cluster's nodes are started without silos, regardless of the membership in the cluster file.
    /// </summary>
    public bool IsStandalone
    {
        get => File.Exists(StandalonePath);
        set
        {
            if (value) File.WriteAllText(StandalonePath, "");
            else File.Delete(StandalonePath);
        }
    }

    private string StandalonePath => Path.Combine(Folder, "standalone");

    /// <summary>This user's credentials for the nodes, loaded on first use.</summary>
    public Access Access => _access ??= FindAccess(this);

    private Func<Home, Access> FindAccess { get; init; } = _ => Access.None;

    /// <summary>The folder with the cluster's certificates; null if the cluster file has no "tls".</summary>
    public string? CertificateFolder =>
        Existing()?.Tls is { } tls ? Path.GetFullPath(tls.FolderBeside(ConfigurationPath)) : null;

    public PidFile PidFile(string node) => new(Path.Combine(Folder, node + ".pid"));

    /// <summary>
    /// Locates the local cluster's folder: $KV_HOME, or else the default of the repository clone or the installed tool.
    /// </summary>
    /// <param name="caFile">The value of --ca; null: it was not given.</param>
    /// <param name="tokenFile">The value of --token-file; null: it was not given.</param>
    /// <param name="context">A named cluster whose credentials are used instead of the local cluster's.</param>
    public static Home Of(
        Terminal terminal, string? caFile = null, string? tokenFile = null, Context? context = null)
    {
        var named = terminal.Environment("KV_HOME");
        var isNamed = !string.IsNullOrEmpty(named);
        return new(Path.GetFullPath(isNamed ? named! : new Installation(terminal.Environment).Home), isNamed)
        {
            Service = terminal.Environment("KV_SERVICE"),
            FindAccess = home => context is null
                ? Credentials.Find(
                    terminal.Environment, home.CertificateFolder, caFile, tokenFile, home.Existing()?.Nodes.Keys)
                : Credentials.FindFor(terminal.Environment, context, caFile, tokenFile),
        };
    }

    /// <returns>The path itself if it is unused; otherwise the path with a number appended.</returns>
    public static string FreeName(string path)
    {
        var free = path;
        for (var number = 2; Path.Exists(free); number++) free = $"{path}{number}";
        return free;
    }

    /// <summary>Creates a folder that only this user can read. An existing folder is left unchanged.</summary>
    public static void MakePrivate(string folder)
    {
        const UnixFileMode owner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        if (OperatingSystem.IsWindows()) Directory.CreateDirectory(folder);
        else Directory.CreateDirectory(folder, owner);
    }

    /// <returns>The parsed cluster file; null if there is none.</returns>
    /// <exception cref="CliException">The file is not valid.</exception>
    public ClusterFile? Existing()
    {
        try
        {
            return File.Exists(ConfigurationPath) ? ClusterFile.Read(ConfigurationPath) : null;
        }
        catch (FormatException e)
        {
            throw CliException.Usage($"{ConfigurationPath} {e.Message}.");
        }
    }

    /// <summary>
    /// Reads the cluster file. If there is none and KV_HOME is not set, returns a cluster at the default addresses.
    /// </summary>
    /// <exception cref="CliException">KV_HOME names a folder without a cluster.</exception>
    public ClusterFile Cluster()
    {
        if (Existing() is { } cluster) return cluster;
        if (!isNamed) return HomeNodes.New(NodeAddress.DefaultPort);
        if (Directory.Exists(Folder)) _ = Directory.GetFiles(Folder); // throws if it only looks empty to this user
        throw CliException.Usage(
            $"There is no cluster in {Folder}, the folder in KV_HOME: 'kv up' creates one there; "
            + "commands on keys reach another cluster with --server host:port.");
    }

    /// <summary>Creates the cluster file, or checks that the existing one matches the given options.</summary>
    /// <param name="basePort">The port given by the user; null: the default.</param>
    /// <param name="membership">The value of --membership; null if there is none.</param>
    /// <param name="isFree">Whether a port can be a Redis port; null: a new cluster gets none.</param>
    /// <param name="nodes">The number of nodes; null if the user did not specify it.</param>
    /// <exception cref="CliException">A cluster already exists, with other ports, nodes or membership.</exception>
    public ClusterFile MakeCluster(
        int? basePort, string? membership = null, Func<int, bool>? isFree = null, int? nodes = null)
    {
        var database = membership is null ? null : MembershipArgument.Parse(membership, Folder);
        var hasPassword = database?.Invariant == MembershipArgument.PostgreSql;
        MakePrivate(Folder);
        MembershipFile.Correct(this);
        if (hasPassword) MembershipArgument.CorrectPassword(this, database!.ConnectionString);
        var existing = Existing();
        var wanted = HomeNodes.New(
            basePort ?? NodeAddress.DefaultPort, database,
            existing is null ? isFree : null, nodes ?? HomeNodes.UsualCount);
        if (existing is null)
        {
            if (hasPassword) DurableFile.WritePrivate(ConfigurationPath, []); // the next write keeps its mode
            wanted.Write(ConfigurationPath);
            return wanted;
        }
        var shown = hasPassword ? MembershipArgument.Hidden : wanted.Membership?.GetRawText();
        if (membership is not null && !MembershipArgument.Matches(database, existing.Membership))
            throw CliException.Usage(
                $"{ConfigurationPath} already exists with another membership: stop the nodes with 'kv down', change "
                + $"\"membership\" there to {shown}, and start them again.");
        if (nodes is { } count && count != existing.Nodes.Count)
            throw CliException.Usage(
                $"{ConfigurationPath} already exists with {string.Join(", ", existing.Nodes.Keys)}: start the cluster "
                + "with 'kv up', then use 'kv node add' or 'kv node remove'.");
        if (basePort is null || existing.BasePort() == basePort) return existing;
        var (first, address) = existing.Nodes.First();
        throw CliException.Usage(
            $"{ConfigurationPath} already exists with other ports ({first} at {address.Http}): "
            + "edit it while the nodes are down, or choose another home with KV_HOME.");
    }

    /// <exception cref="CliException">The nodes are started and stopped by systemd.</exception>
    public void RefuseIfService()
    {
        if (string.IsNullOrEmpty(Service)) return;
        throw CliException.Usage(
            $"systemd runs the node of this machine: use 'systemctl start {Service}', or stop or restart.");
    }

    /// <summary>
    /// Locks the folder while nodes are started or stopped. Two kv processes would overwrite each other's pid files.
    /// </summary>
    public IDisposable Lock()
    {
        RefuseIfService();
        MakePrivate(Folder);
        MembershipFile.Correct(this);
        try
        {
            return new FileStream(
                Path.Combine(Folder, "lock"), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (IOException)
        {
            throw new CliException(
                ExitCode.Unavailable,
                $"Another kv is starting or stopping nodes in {Folder}: try again when it has finished.");
        }
    }
}
