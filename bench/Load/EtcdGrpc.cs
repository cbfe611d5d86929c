using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Grpc.Core;
using Grpc.Net.Client;

namespace OrleansKv.Load;

/// <summary>
/// The calls of etcd's API that a load needs (etcdserverpb.KV in its rpc.proto), with messages written by hand: they
/// have few fields. Clients of a node share one channel, as etcd's own clients do.
/// </summary>
/// <param name="transactions">Null: each call is about one key.</param>
internal sealed class EtcdGrpc(TransactionKeys? transactions = null) : Protocol
{
    private const byte FirstField = 0x0a; // field 1, with a length
    private const byte SecondField = 0x12;

    private static readonly Marshaller<byte[]> Bytes = Marshallers.Create(bytes => bytes, bytes => bytes);
    private static readonly Method<byte[], byte[]> Put = Method("Put");
    private static readonly Method<byte[], byte[]> Range = Method("Range");
    private static readonly Method<byte[], byte[]> Txn = Method("Txn");

    private readonly ConcurrentDictionary<IPEndPoint, GrpcChannel> _channels = new();

    public override ValueTask<IConnection> ConnectAsync(IPEndPoint server, CancellationToken cancellation)
    {
        var channel = _channels.GetOrAdd(server, static s => GrpcChannel.ForAddress($"http://{s}"));
        var connection = new Connection(channel.CreateCallInvoker());
        return new(transactions is null ? connection : new TransactionConnection(connection, transactions));
    }

    private static Method<byte[], byte[]> Method(string name) =>
        new(MethodType.Unary, "etcdserverpb.KV", name, Bytes, Bytes);

    private static byte[] Name(long key) => Encoding.ASCII.GetBytes(KeyName(key));

    private static byte[] Field(byte tag, ReadOnlySpan<byte> content)
    {
        // The length is a varint: seven bits in each byte, the lowest first.
        Span<byte> length = stackalloc byte[5];
        var last = 0;
        var rest = content.Length;
        for (; rest > sbyte.MaxValue; rest >>= 7) length[last++] = (byte)(rest | 0x80);
        length[last] = (byte)rest;
        return [tag, .. length[..(last + 1)], .. content];
    }

    /// <summary>A TxnRequest has its comparisons in the first field, and its operations in the second.</summary>
    private sealed class TransactionConnection(Connection calls, TransactionKeys keys) : IConnection
    {
        public ValueTask<Ending> PutAsync(long key, ReadOnlyMemory<byte> value, CancellationToken cancellation)
        {
            var (compared, written) = keys.Of(key);
            // The version of the key is greater (field 1 is 1) than 0 (field 4).
            var comparisons = compared.Select(Name)
                .SelectMany(name => Field(FirstField, [0x08, 1, .. Field(0x1a, name), 0x20, 0]));
            var puts = written.Select(Name).SelectMany(name => Field(
                SecondField, Field(SecondField, [.. Field(FirstField, name), .. Field(SecondField, value.Span)])));
            return TransactAsync([.. comparisons, .. puts], cancellation);
        }

        public ValueTask<Ending> GetAsync(long key, CancellationToken cancellation) => TransactAsync(
            [.. keys.Reads(key).SelectMany(one => Field(SecondField, Field(FirstField, Field(FirstField, Name(one)))))],
            cancellation);

        public void Dispose()
        {
        }

        /// <summary>After the header, the answer has "succeeded" (field 2) only if that is true.</summary>
        private async ValueTask<Ending> TransactAsync(byte[] request, CancellationToken cancellation) =>
            await calls.CallAsync(Txn, request, cancellation) is { } answer
            && answer.AsSpan(2 + answer[1]) is [0x10, 1, ..]
                ? Ending.Success
                : Ending.Failure;
    }

    private sealed class Connection(CallInvoker channel) : IConnection
    {
        public async ValueTask<Ending> PutAsync(
            long key, ReadOnlyMemory<byte> value, CancellationToken cancellation)
        {
            byte[] request = [.. Field(FirstField, Name(key)), .. Field(SecondField, value.Span)];
            return await CallAsync(Put, request, cancellation) is null ? Ending.Failure : Ending.Success;
        }

        public async ValueTask<Ending> GetAsync(long key, CancellationToken cancellation)
        {
            if (await CallAsync(Range, Field(FirstField, Name(key)), cancellation) is not { } answer)
                return Ending.Failure;
            // The first field is a short header; the second, if it is there, is the key with its value.
            var header = 2 + answer[1];
            return answer.Length > header && answer[header] == SecondField ? Ending.Success : Ending.Absent;
        }

        public void Dispose()
        {
        }

        public async Task<byte[]?> CallAsync(
            Method<byte[], byte[]> method, byte[] request, CancellationToken cancellation)
        {
            try
            {
                return await channel.AsyncUnaryCall(method, null, new(cancellationToken: cancellation), request);
            }
            catch (RpcException)
            {
                return null;
            }
        }
    }
}
