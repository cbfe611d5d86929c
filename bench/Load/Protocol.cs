using System.Globalization;
using System.Net;

namespace OrleansKv.Load;

/// <summary>How clients talk to a system.</summary>
public abstract class Protocol
{
    /// <summary>The store's own HTTP; the in-memory ceiling has the same paths.</summary>
    public static Protocol Plain { get; } = new Tcp(() => new PlainHttp());

    /// <summary>etcd's JSON gateway, version 3: base64 in JSON.</summary>
    public static Protocol EtcdGateway { get; } = new Tcp(() => new EtcdGateway());

    /// <summary>etcd's own protocol, with one HTTP/2 connection for each node.</summary>
    public static Protocol EtcdGrpc { get; } = new EtcdGrpc();

    public static Protocol Redis { get; } = new Tcp(() => new RedisConnection(waitsForReplica: false));

    /// <summary>Each SET is followed by a WAIT for one replica.</summary>
    public static Protocol RedisWait { get; } = new Tcp(() => new RedisConnection(waitsForReplica: true));

    /// <inheritdoc cref="RedisPipeline"/>
    public static Protocol RedisPipelined(
        int depth, long keys, bool waitsForReplica, string? first = null, string? read = null) =>
        new Tcp(() => new RedisPipeline(depth, keys, waitsForReplica, first, read));

    public static Protocol Transactions(TransactionKeys keys) => new Tcp(() => new HttpTransactions(keys));

    public static Protocol EtcdGatewayTransactions(TransactionKeys keys) =>
        new Tcp(() => new EtcdGatewayTransactions(keys));

    public static Protocol EtcdGrpcTransactions(TransactionKeys keys) => new EtcdGrpc(keys);

    /// <summary>The key-value buckets of NATS JetStream.</summary>
    public static Protocol Nats { get; } = new Tcp(() => new NatsConnection());

    /// <summary>The bucket that a load on NATS needs.</summary>
    public const string NatsBucket = "bench";

    public abstract ValueTask<IConnection> ConnectAsync(IPEndPoint server, CancellationToken cancellation);

    /// <summary>Fixed width, so that every request of a kind has the same length.</summary>
    public static string KeyName(long number) =>
        string.Create(CultureInfo.InvariantCulture, $"key-{number:D9}");

    private sealed class Tcp(Func<TcpConnection> create) : Protocol
    {
        public override async ValueTask<IConnection> ConnectAsync(
            IPEndPoint server, CancellationToken cancellation)
        {
            var connection = create();
            try
            {
                await connection.OpenAsync(server, cancellation);
                return connection;
            }
            catch
            {
                connection.Dispose();
                throw;
            }
        }
    }
}

/// <summary>One client's connection to one node: one request at a time.</summary>
/// <remarks>
/// Throws <see cref="IOException"/> or <see cref="System.Net.Sockets.SocketException"/> when it is of no further use.
/// </remarks>
public interface IConnection : IDisposable
{
    ValueTask<Ending> PutAsync(long key, ReadOnlyMemory<byte> value, CancellationToken cancellation);

    /// <summary>A linearizable read, where the system has them.</summary>
    ValueTask<Ending> GetAsync(long key, CancellationToken cancellation);
}

public enum Ending
{
    Success,
    Absent,
    Failure,
}
