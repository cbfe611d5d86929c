using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Npgsql;

namespace OrleansKv.GrainState;

/// <summary>One Redis and one PostgreSQL, if they are installed. Both sync every write before they answer.</summary>
internal sealed class Servers : IAsyncDisposable
{
    /// <summary>
    /// What Orleans' ADO.NET provider reads at its start. Its package has no scripts, so this is the least that it
    /// works with: one table with a primary key, and one statement for each write.
    /// </summary>
    private const string Schema = """
        CREATE TABLE state (grain text PRIMARY KEY, payload bytea, modified timestamp, version int);
        CREATE TABLE orleansquery (querykey text, querytext text);
        INSERT INTO orleansquery VALUES
        ('WriteToStorageKey', 'INSERT INTO state VALUES (@GrainIdExtensionString, @PayloadBinary, now(), 1)
            ON CONFLICT (grain) DO UPDATE SET payload = @PayloadBinary, modified = now(), version = state.version + 1
            WHERE state.version = @GrainStateVersion RETURNING version AS NewGrainStateVersion'),
        ('ReadFromStorageKey', 'SELECT payload AS PayloadBinary, modified AS ModifiedOn, version AS Version FROM state
            WHERE grain = @GrainIdExtensionString'),
        ('ClearStorageKey', 'unused'), ('DeleteStorageKey', 'unused');
        """;

    private const string Binaries = "/usr/lib/postgresql";

    private readonly List<Process> _processes = [];

    private Servers(string folder) => Folder = folder;

    /// <summary>For the data of all systems; it is deleted at the end.</summary>
    public string Folder { get; }

    /// <summary>Its address; null if it is not installed.</summary>
    public string? Redis { get; private set; }

    public int RedisProcess { get; private set; }

    /// <summary>Its connection string; null if it is not installed.</summary>
    public string? PostgreSql { get; private set; }

    public static async Task<Servers> StartAsync(string home, bool redis = true, bool postgreSql = true)
    {
        var servers = new Servers(Directory.CreateDirectory(Path.Combine(home, $"grains-{Guid.NewGuid():N}")).FullName);
        try
        {
            if (redis) await servers.StartRedisAsync();
            if (postgreSql) await servers.StartPostgreSqlAsync();
            return servers;
        }
        catch
        {
            await servers.DisposeAsync();
            throw;
        }
    }

    public static int FreePort()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _processes)
        {
            process.Kill(entireProcessTree: true);
            await process.WaitForExitAsync();
            process.Dispose();
        }
        Directory.Delete(Folder, recursive: true);
    }

    private async Task StartRedisAsync()
    {
        var paths = Environment.GetEnvironmentVariable("PATH")!.Split(Path.PathSeparator);
        if (!paths.Any(path => File.Exists(Path.Combine(path, "redis-server"))))
        {
            Console.WriteLine("Redis is left out: redis-server is not installed.");
            return;
        }
        var port = FreePort();
        await ReadyAsync(Run(
            "redis-server", "--bind", "127.0.0.1", "--port", $"{port}", "--dir", Folder, "--save", "",
            "--appendonly", "yes", "--appendfsync", "always").StandardOutput);
        (Redis, RedisProcess) = ($"127.0.0.1:{port}", _processes[^1].Id);
    }

    private async Task StartPostgreSqlAsync()
    {
        if (OperatingSystem.IsWindows() || !Directory.Exists(Binaries))
        {
            Console.WriteLine($"PostgreSQL is left out: there is no {Binaries}.");
            return;
        }
        var (bin, port) = (Path.Combine(Directory.GetDirectories(Binaries).Max()!, "bin"), FreePort());
        var data = Path.Combine(Directory.CreateDirectory(Path.Combine(Folder, "sql")).FullName, "data");
        File.SetUnixFileMode(Path.GetDirectoryName(data)!, (UnixFileMode)0b111_111_111);
        // It refuses to run as root.
        string[] user = Environment.IsPrivilegedProcess
            ? ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
            : [];
        await Run([.. user, $"{bin}/initdb", "-D", data, "-A", "trust", "-U", "bench", "--no-sync"]).WaitForExitAsync();
        await ReadyAsync(
            Run([.. user, $"{bin}/postgres", "-D", data, "-k", "", "-h", "127.0.0.1", "-p", $"{port}"]).StandardError);
        PostgreSql = $"Host=127.0.0.1;Port={port};Username=bench;Database=postgres;Max Auto Prepare=10";
        await using var source = NpgsqlDataSource.Create(PostgreSql);
        await using var command = source.CreateCommand(Schema);
        await command.ExecuteNonQueryAsync();
    }

    /// <summary>Starts a program, which is killed at the end.</summary>
    public Process Run(params string[] words)
    {
        var start = new ProcessStartInfo(words[0], words[1..]) { WorkingDirectory = "/" };
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        _processes.Add(Process.Start(start)!);
        return _processes[^1];
    }

    private static async Task ReadyAsync(StreamReader log)
    {
        string? last = null;
        while (await log.ReadLineAsync() is { } line)
        {
            last = line;
            if (!line.Contains("ready to accept connections", StringComparison.OrdinalIgnoreCase)) continue;
            _ = log.ReadToEndAsync();
            return;
        }
        throw new IOException($"A server did not start: {last}");
    }
}
