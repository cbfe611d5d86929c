using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text;
using Grpc.Core;
using Grpc.Net.Client;
using static OrleansKv.Runner.Parts.Protobuf;

namespace OrleansKv.Runner.Parts;

/// <summary>An instance with a gRPC channel to one member of etcd. Field numbers are those of its rpc.proto.</summary>
internal sealed class EtcdInstance(IPEndPoint member) : IInstance
{
    /// <summary>The deadline and the life of a lock are the defaults of this store's client.</summary>
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LockLife = TimeSpan.FromSeconds(15);

    private static readonly Marshaller<byte[]> Bytes = Marshallers.Create(bytes => bytes, bytes => bytes);

    private readonly GrpcChannel _channel = GrpcChannel.ForAddress($"http://{member}");
    private AsyncDuplexStreamingCall<byte[], byte[]>? _keepAlive;
    private long _lease;

    public Task PutAsync(string key, string value) =>
        CallAsync("etcdserverpb.KV", "Put", [.. Field(1, key), .. Field(2, value), .. Field(3, _lease)]);

    public async Task<int?> TryListAsync(string prefix)
    {
        try
        {
            return All(await CallAsync("etcdserverpb.KV", "Range", RangeOf(prefix)).WaitAsync(Deadline), 2).Count();
        }
        catch (Exception e) when (e is RpcException or TimeoutException)
        {
            return null;
        }
    }

    public async IAsyncEnumerable<Seen> WatchAsync(
        string prefix, string? after, [EnumeratorCancellation] CancellationToken stop)
    {
        var start = after is null ? 0 : long.Parse(after, CultureInfo.InvariantCulture) + 1;
        using var call = Open("etcdserverpb.Watch", "Watch");
        await call.RequestStream.WriteAsync(Field(1, [.. RangeOf(prefix), .. Field(3, start)]), stop);
        while (await call.ResponseStream.MoveNext(stop))
        {
            var answer = call.ResponseStream.Current;
            var revision = RevisionOf(answer);
            var isCreated = All(answer, 3).Any();
            if (isCreated) yield return new(null, revision);
            foreach (var (_, change) in All(answer, 11))
                yield return new(Encoding.UTF8.GetString(One(One(change, 2).Content, 1).Content), revision);
        }
    }

    public async IAsyncEnumerable<Seen> DiscoverAsync(string prefix, [EnumeratorCancellation] CancellationToken stop)
    {
        var revision = RevisionOf(await CallAsync("etcdserverpb.KV", "Range", RangeOf(prefix)));
        await foreach (var seen in WatchAsync(prefix, revision, stop)) yield return seen;
    }

    public async Task RegisterAsync(string key, TimeSpan life)
    {
        await GrantAsync(life);
        await PutAsync(key, key);
    }

    public Task RenewAsync(string key, TimeSpan life) => KeepAliveAsync();

    public async Task WithLockAsync(string name, Func<Task> work)
    {
        await GrantAsync(LockLife);
        var holding = HoldAsync();
        while (!holding.IsCompleted)
        {
            await holding.WaitAsync(LockLife / 3).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!holding.IsCompleted) await KeepAliveAsync();
        }
        await holding;

        async Task HoldAsync()
        {
            var held = await CallAsync("v3lockpb.Lock", "Lock", [.. Field(1, name), .. Field(2, _lease)]);
            await work();
            await CallAsync("v3lockpb.Lock", "Unlock", Field(1, One(held, 2).Content));
        }
    }

    public void Dispose()
    {
        _keepAlive?.Dispose();
        _channel.Dispose();
    }

    private static byte[] RangeOf(string prefix) =>
        [.. Field(1, prefix), .. Field(2, prefix[..^1] + (char)(prefix[^1] + 1))];

    private static string RevisionOf(byte[] answer) => $"{One(One(answer, 1).Content, 3).Number}";

    private async Task GrantAsync(TimeSpan life) =>
        _lease = One(await CallAsync("etcdserverpb.Lease", "LeaseGrant", Field(1, (long)life.TotalSeconds)), 2).Number;

    private async Task KeepAliveAsync()
    {
        _keepAlive ??= Open("etcdserverpb.Lease", "LeaseKeepAlive");
        await _keepAlive.RequestStream.WriteAsync(Field(1, _lease));
        await _keepAlive.ResponseStream.MoveNext();
    }

    private async Task<byte[]> CallAsync(string service, string name, byte[] request) =>
        await _channel.CreateCallInvoker().AsyncUnaryCall(
            new Method<byte[], byte[]>(MethodType.Unary, service, name, Bytes, Bytes), null, default, request);

    private AsyncDuplexStreamingCall<byte[], byte[]> Open(string service, string name) =>
        _channel.CreateCallInvoker().AsyncDuplexStreamingCall(
            new Method<byte[], byte[]>(MethodType.DuplexStreaming, service, name, Bytes, Bytes), null, default);
}
