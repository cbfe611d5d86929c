using System.Globalization;
using OrleansKv.Runner.Parts;

namespace OrleansKv.Runner;

/// <summary>What is measured, and how long.</summary>
internal sealed record Options
{
    public static readonly string[] AllParts =
        ["put", "get", "one-key", "inserts", "ycsb", "kill", "million", "start"];

    /// <summary>Only when it is asked for: it takes hours.</summary>
    public const string Soak = "soak";

    /// <summary>Only when it is asked for: it has no peer, and prints its own figures.</summary>
    public const string Lists = "lists";

    /// <summary>Measures the Redis port, beside systems of its own choice. Runs only when it is named.</summary>
    public const string Resp = "resp";

    /// <summary>Measures thousands of mostly idle clients, beside etcd's gRPC. Runs only when it is named.</summary>
    public const string Fleet = "fleet";

    /// <summary>Measures this store from its start. Runs only when it is named.</summary>
    public const string Cold = "cold";

    /// <summary>Measures a throttled node beside etcd, and slow disks. Runs only when it is named.</summary>
    public const string Slow = "slow";

    /// <summary>
    /// Measures imports, exports, backups and restores of a tenth of the many keys, beside etcd. Runs only when it is
    /// named.
    /// </summary>
    public const string Bulk = "bulk";

    /// <summary>
    /// Measures backups, restores, a new node and counts in large stores. Runs only when it is named.
    /// </summary>
    public const string Size = "size";

    /// <summary>Measures transactions beside etcd's. Runs only when it is named.</summary>
    public const string Txn = "txn";

    /// <summary>
    /// Measures the .NET client, with and without going to the owner, and with transfers. Runs only when it is named.
    /// </summary>
    public const string DotNet = "dotnet";

    /// <summary>Measures both .NET clients beside etcd's gRPC. Runs only when it is named.</summary>
    public const string Service = "service";

    /// <summary>Measures the longest put after a silo is killed. Runs only when it is named.</summary>
    public const string Failover = "failover";

    /// <summary>Measures callers that do not wait, beside etcd's gRPC. Runs only when it is named.</summary>
    public const string Overload = "overload";

    /// <summary>Measures a reliable queue beside one in PostgreSQL. Runs only when it is named.</summary>
    public const string Queue = "queue";

    private static readonly string[] WithSlowLinks =
        ["put", "get", "one-key", "inserts", "ycsb", Txn, Service, "store", "baseline", "etcd", "etcd-grpc"];

    public IReadOnlyList<string> Parts { get; init; } = AllParts;

    public IReadOnlyList<string> Systems { get; init; } = ["store"];

    public bool IsQuick { get; init; }

    /// <summary>The store's cluster file has no membership: its nodes run without silos.</summary>
    public bool IsWithoutSilos { get; init; }

    /// <summary>The nodes of this store and of etcd talk through <see cref="Runner.Systems.SlowLinks"/>.</summary>
    public bool HasSlowLinks { get; init; }

    public int Rounds { get; init; } = 6;

    /// <summary>The duration of each measurement.</summary>
    public int Seconds { get; init; } = 3;

    /// <summary>Longest warm-up of a system; it ends earlier when its rate no longer grows.</summary>
    public int WarmSeconds { get; init; } = 90;

    /// <summary>The numbers of concurrent callers. Null: each part has its own default.</summary>
    public IReadOnlyList<int>? Clients { get; init; }

    /// <summary>The kinds of calls that "service" measures.</summary>
    public IReadOnlyList<string> Loads { get; init; } = ServiceLoad.Kinds;

    /// <summary>The clients through which "service" and "queue" call this store.</summary>
    public IReadOnlyList<string> Via { get; init; } = [Contender.Orleans, Contender.Http];

    /// <summary>The size of the values that "service" writes.</summary>
    public int ValueBytes { get; init; } = Load.Workload.DefaultValueBytes;

    public long Keys { get; init; } = 1_000;

    /// <summary>Keys of "million" and "start".</summary>
    public long ManyKeys { get; init; } = 1_000_000;

    /// <summary>The fixed rate of puts, and of the requests in "kill": what the slowest system can do.</summary>
    public double PutRate { get; init; } = 2_000;

    public double GetRate { get; init; } = 4_000;

    /// <summary>The data sets of "size".</summary>
    public IReadOnlyList<string> Sets { get; init; } = ["small", "large", "json"];

    /// <summary>Published clones of other versions. The system "baseline" is the first of them.</summary>
    public IReadOnlyList<string> Baselines { get; init; } = [];

    /// <summary>Seconds after which "size" abandons a step.</summary>
    public int Patience { get; init; } = 1800;

    /// <summary>The first of 200 ports. Each baseline takes 40 more.</summary>
    public int Port { get; init; } = 26_000;

    /// <summary>Data folders and logs of all systems: the disk under it is what is measured.</summary>
    public string Home { get; init; } = "";

    public string Root { get; init; } = "";

    public bool Has(string part) => Parts.Contains(part);

    /// <exception cref="BenchException">An argument is unknown or lacks its value.</exception>
    public static Options Parse(IReadOnlyList<string> arguments, string root, string home)
    {
        var options = new Options { Root = root, Home = home };
        var parts = new List<string>();
        var rest = new Queue<string>(arguments);
        if (rest.Contains(Failover)) options = options with { Rounds = 3 };
        if (rest.Contains(Service)) options = options with { Rounds = 13, Seconds = 1, WarmSeconds = 60 };
        if (rest.Contains(Queue)) options = options with { Seconds = 2, WarmSeconds = 30 };
        if (rest.Contains("--quick")) options = options.Quick();
        while (rest.TryDequeue(out var word))
        {
            if (word is Soak or Lists or Fleet or Resp or Cold or Slow or Bulk or Size or Txn or DotNet or Service
                or Failover or Overload or Queue || AllParts.Contains(word))
                parts.Add(word);
            else options = options.With(word, rest);
        }
        if (parts.Count > 0) options = options with { Parts = parts };
        return options.HasSlowLinks && options.Parts.Concat(options.Systems).Except(WithSlowLinks).Any()
            ? throw new BenchException(
                $"--slow-links works only with these parts and --systems: {string.Join(' ', WithSlowLinks)}")
            : options;
    }

    private Options Quick() =>
        this with { IsQuick = true, Rounds = 1, Seconds = 1, WarmSeconds = 3, ManyKeys = 20_000 };

    private Options With(string word, Queue<string> rest) => word switch
    {
        "--quick" => this,
        "--without-silos" => this with { IsWithoutSilos = true },
        "--slow-links" => this with { HasSlowLinks = true },
        "--rounds" => this with { Rounds = Number(word, rest) },
        "--seconds" => this with { Seconds = Number(word, rest) },
        "--warm" => this with { WarmSeconds = Number(word, rest) },
        "--keys" => this with { Keys = Number(word, rest) },
        "--value-bytes" => this with { ValueBytes = Number(word, rest) },
        "--many-keys" => this with { ManyKeys = Number(word, rest) },
        "--put-rate" => this with { PutRate = Number(word, rest) },
        "--get-rate" => this with { GetRate = Number(word, rest) },
        "--sets" => this with { Sets = Text(word, rest).Split(',') },
        "--baseline" => this with { Baselines = [.. Baselines, .. Text(word, rest).Split(',').Select(CloneAt)] },
        "--loads" => this with { Loads = Names(word, rest, ServiceLoad.Kinds) },
        "--via" => this with { Via = Names(word, rest, [Contender.Orleans, Contender.Http]) },
        "--patience" => this with { Patience = Number(word, rest) },
        "--port" => this with { Port = Number(word, rest) },
        "--clients" => this with { Clients = [.. Text(word, rest).Split(',').Select(t => Number(word, t))] },
        "--systems" => this with { Systems = Text(word, rest).Split(',') },
        _ => throw new BenchException($"'{word}' is neither a part nor an option; see ./bench.sh --help"),
    };

    /// <summary>The folder of a project's Release build. A baseline may target an earlier version of .NET.</summary>
    public static string BuiltFolder(string root, string project)
    {
        var release = Path.Combine(root, project, "bin/Release");
        return Directory.Exists(release) ? Directory.GetDirectories(release, "net*").Max() ?? release : release;
    }

    private static string CloneAt(string folder) =>
        Directory.Exists(Path.Combine(BuiltFolder(folder, "src/Silo"), "publish"))
            ? Path.TrimEndingDirectorySeparator(Path.GetFullPath(folder))
            : throw new BenchException($"--baseline takes a clone. Run 'dotnet publish src/Silo' in '{folder}' first.");

    private static string[] Names(string word, Queue<string> rest, string[] known)
    {
        string[] names = [.. Text(word, rest).Split(',').Distinct()];
        return names.Except(known).FirstOrDefault() is { } unknown
            ? throw new BenchException($"{word} takes {string.Join(',', known)}, not '{unknown}'")
            : names;
    }

    private static int Number(string word, Queue<string> rest) => Number(word, Text(word, rest));

    private static int Number(string word, string text) =>
        int.TryParse(text, CultureInfo.InvariantCulture, out var number) && number > 0
            ? number
            : throw new BenchException($"{word} takes a number above 0, not '{text}'");

    private static string Text(string word, Queue<string> rest) =>
        rest.TryDequeue(out var text) ? text : throw new BenchException($"{word} takes a value");
}

/// <summary>The run cannot continue; the message says why and what to do.</summary>
internal sealed class BenchException(string message) : Exception(message);
