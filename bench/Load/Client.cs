using System.Diagnostics;
using System.Net.Sockets;

namespace OrleansKv.Load;

/// <summary>One client: one request at a time, to the node that it holds a connection to.</summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class Client : IDisposable
{
    private readonly LoadTarget _target;
    private readonly Workload _workload;
    private readonly KeySpace _space;
    private readonly Random _random;
    private readonly KeyChooser _keys;
    private readonly byte[] _value;
    private readonly IConnection?[] _connections;
    private int _node;
    private CancellationTokenSource _patience = new();

    public Client(LoadTarget target, Workload workload, KeySpace space, Zipfian? ranks, int number)
    {
        (_target, _workload, _space) = (target, workload, space);
        _random = new(); // no seed: the keys of the run before are warm
        _node = number % target.Nodes.Count;
        _connections = new IConnection?[target.Nodes.Count];
        _value = new byte[workload.ValueBytes];
        if (workload.HasRandomValues) _random.NextBytes(_value);
        _keys = workload.Choice switch
        {
            KeyChoice.Single => new KeyChooser.Single(0),
            KeyChoice.Zipfian => new KeyChooser.Scrambled(ranks!, workload.Keys, _random),
            _ => new KeyChooser.Uniform(workload.Keys, _random),
        };
    }

    public Histogram Latencies { get; } = new();

    public List<Sample> Samples { get; } = [];

    public long Errors { get; private set; }

    /// <summary>Carries one operation out and records it; what fails counts as an error.</summary>
    /// <param name="intended">When it was to begin, in ticks of <see cref="Stopwatch"/>.</param>
    public async ValueTask RunAsync(long intended)
    {
        var (key, operation) = Choose();
        if (!await TryAsync(operation, key)) return;
        var done = Stopwatch.GetTimestamp();
        Latencies.Record((long)Stopwatch.GetElapsedTime(intended, done).TotalMicroseconds);
        if (_target.KeepsSamples) Samples.Add(new(intended, done, key, operation == Operation.Read));
        if (_target.Rotates) MoveOn();
    }

    /// <summary>Stores one key, for a key space that is to be there before anything is measured.</summary>
    public async ValueTask PutAsync(long key)
    {
        while (!await TryOnceAsync(Operation.Update, key))
        {
        }
    }

    public void Dispose()
    {
        foreach (var connection in _connections) connection?.Dispose();
        _patience.Dispose();
    }

    private (long Key, Operation Operation) Choose()
    {
        if (_workload.Choice == KeyChoice.InTurn) return _space.Turn();
        var operation = _workload.Pick(_random.NextDouble());
        return (operation == Operation.Insert ? _space.Fresh() : _keys.Next(), operation);
    }

    /// <summary>Once; where clients go round dead nodes, until it is carried out or the run ends.</summary>
    private async ValueTask<bool> TryAsync(Operation operation, long key)
    {
        while (!await TryOnceAsync(operation, key))
        {
            if (!_target.FailsOver || _target.End.IsCancellationRequested) return false;
            MoveOn();
        }
        return true;
    }

    private async ValueTask<bool> TryOnceAsync(Operation operation, long key)
    {
        var isDone = false;
        try
        {
            isDone = await CarryOutAsync(operation, key);
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            _connections[_node]?.Dispose();
            _connections[_node] = null;
        }
        if (!isDone) Errors++;
        return isDone;
    }

    private async ValueTask<bool> CarryOutAsync(Operation operation, long key)
    {
        if (!_patience.TryReset())
        {
            _patience.Dispose();
            _patience = new();
        }
        _patience.CancelAfter(_target.Patience);
        var connection = _connections[_node]
            ??= await _target.Protocol.ConnectAsync(_target.Nodes[_node], _patience.Token);
        if (operation is Operation.Read or Operation.ReadModifyWrite)
        {
            var isRead = await connection.GetAsync(key, _patience.Token) == Ending.Success;
            if (!isRead || operation is Operation.Read) return isRead;
        }
        _random.NextBytes(_value);
        return await connection.PutAsync(key, _value, _patience.Token) == Ending.Success;
    }

    private void MoveOn() => _node = (_node + 1) % _target.Nodes.Count;
}

/// <summary>One operation that succeeded, in ticks of <see cref="Stopwatch"/>.</summary>
public readonly record struct Sample(long Intended, long Done, long Key, bool IsRead);
