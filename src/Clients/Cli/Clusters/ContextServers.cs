using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Clusters;

/// <summary>
/// Discovers the other nodes of a named cluster (a context). Most commands end within milliseconds, so the last status
/// is cached in a file, where the next command finds the other nodes if the configured servers are down.
/// </summary>
internal sealed class ContextServers : IMoreServers
{
    /// <summary>The age at which the cached status is refreshed, which costs the command one more request.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(10);

    private readonly Attempts _attempts;
    private readonly NodeDirectory _directory;
    private readonly string? _path;
    private DateTimeOffset _saved;

    public ContextServers(IReadOnlyList<Server> given, Access access, Terminal terminal)
    {
        _attempts = new(terminal.Time, access: access);
        _directory = new(_attempts, given, Save);
        _path = PathOf(given, terminal.Environment);
        try
        {
            if (!File.Exists(_path)) return;
            var status = JsonSerializer.Deserialize(File.ReadAllBytes(_path), StatusJson.Default.ClusterStatus);
            if (!NodeDirectory.IsComplete(status)) return;
            _directory.Recall(Saved = status);
            _saved = File.GetLastWriteTimeUtc(_path);
        }
        catch (Exception e) when (e is JsonException or IOException or UnauthorizedAccessException)
        {
            // It is only a cache, and the next answer replaces it.
        }
    }

    public IReadOnlyList<Server> Known => _directory.View.Known;

    /// <summary>The status that an earlier command has saved; null if there is none.</summary>
    public ClusterStatus? Saved { get; }

    public bool ExpectsMore => Saved is { Nodes.Count: > 1 };

    private bool IsStale => (_attempts.Time.GetUtcNow() - _saved).Duration() > MaxAge;

    /// <summary>
    /// Returns the path of the cache file. Its name is a hash of the servers, so a context that is added again with
    /// other servers starts without a cache.
    /// </summary>
    /// <returns>Null if the user has no folder for it.</returns>
    public static string? PathOf(IEnumerable<Server> given, Func<string, string?> environment)
    {
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(string.Join(',', given.Select(server => server.Address))));
        return Installation.UserFolder(environment, "XDG_STATE_HOME", ".local/state", "LOCALAPPDATA") is { } folder
            ? Path.Combine(folder, "nodes", $"{Convert.ToHexStringLower(hash, 0, 8)}.json")
            : null;
    }

    public Task AnsweredAsync() =>
        _directory.Start() && _path is not null && IsStale ? _directory.RefreshAsync() : Task.CompletedTask;

    public void Search() => _ = _directory.RefreshAsync();

    public void Failed(Server server) => _directory.Failed(server);

    public void Dispose()
    {
        _directory.Dispose();
        _attempts.Dispose();
    }

    private void Save(KnownNodes view)
    {
        if (_path is null || view.Source is null || !IsStale) return;
        _saved = _attempts.Time.GetUtcNow();
        try
        {
            Home.MakePrivate(Path.GetDirectoryName(_path)!);
            // The result of 'kv verify' is omitted, since it names keys. No sync is needed: a truncated file is
            // ignored.
            File.WriteAllBytes(_path, JsonSerializer.SerializeToUtf8Bytes(
                view.Status! with { Verification = null }, StatusJson.Default.ClusterStatus));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Later commands know only the servers of the context.
        }
    }
}
