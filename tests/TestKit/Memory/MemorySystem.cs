using System.Security.Cryptography;
using System.Text;
using OrleansKv.Engine;

namespace OrleansKv.TestKit.Memory;

/// <summary>System keys in memory.</summary>
internal sealed class MemorySystem : ISystemStore
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, ReadResult.Found> _values = [];
    private int _reads;

    /// <summary>No majority answers.</summary>
    public bool IsDown { get; set; }

    public Exception? Failure { get; set; }

    /// <summary>Happens once, before the next write: another node is faster.</summary>
    public Action? BeforeWrite { get; set; }

    public int Reads => Volatile.Read(ref _reads);

    public Task<ReadResult> GetAsync(string name, CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref _reads);
        if (Failure is { } failure) throw failure;
        if (IsDown) return Task.FromResult<ReadResult>(new ReadResult.Unavailable("x"));
        lock (_gate) return Task.FromResult(_values.GetValueOrDefault(name) ?? (ReadResult)new ReadResult.Absent());
    }

    public Task<ReadResult> SettleAsync(string name, CancellationToken cancellationToken) =>
        GetAsync(name, cancellationToken);

    public Task<Outcome> CompareAndSetAsync(
        string name, Value value, long? revision, CancellationToken cancellationToken)
    {
        var before = BeforeWrite;
        BeforeWrite = null;
        before?.Invoke();
        if (IsDown) return Task.FromResult<Outcome>(new Outcome.NotApplied("x"));
        lock (_gate)
        {
            var current = _values.GetValueOrDefault(name)?.Revision;
            if (current != revision) return Task.FromResult<Outcome>(new Outcome.ConditionFailed(current));
            var next = (current ?? 0) + 1;
            _values[name] = new(value, next, null, true);
            return Task.FromResult<Outcome>(new Outcome.Committed(next, current is null));
        }
    }

    /// <summary>Adds tokens whose secrets are their names.</summary>
    internal void Add(params (string Name, Role Role, string[] Prefixes)[] tokens)
    {
        lock (_gate)
        {
            var old = _values.GetValueOrDefault(TokenTable.Name);
            var all = (old is null ? [] : TokenTable.Of(old).Tokens)
                .Concat(tokens.Select(t => new AccessToken(t.Name, HashOf(t.Name), t.Role, t.Prefixes, default)));
            _values[TokenTable.Name] = new(new TokenTable([.. all]).ToValue()!, (old?.Revision ?? 0) + 1, null, true);
        }
    }

    public static string HashOf(string secret) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(secret)));
}
