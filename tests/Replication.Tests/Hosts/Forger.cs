using System.Collections.Concurrent;
using OrleansKv.Consensus.Binary;
using OrleansKv.Hosting.Network;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Hosts;

/// <summary>An attacker who can reach the peer port of a node and knows enough to pass for another node.</summary>
internal sealed class Forger : IAsyncDisposable
{
    private readonly FrameSender _sender;
    private readonly HttpPeerTransport _transport;
    private readonly ConcurrentDictionary<long, TaskCompletionSource<PeerReply>> _waiting = [];
    private IPeerStream? _stream;
    private Task _reading = Task.CompletedTask;
    private long _last;

    private Forger(HostCluster cluster, string pretended, string victim)
    {
        var disk = cluster.Disks[pretended];
        var stamp = new FrameStamp(disk.Identity.Starts.Current.Id, disk.LastChange);
        Identity = FrameIdentity.Of(disk.Configuration!);
        _sender = new(Identity, () => stamp);
        _transport = new(NodeId.Parse(victim), cluster.PeerAddress(victim));
    }

    private FrameIdentity Identity { get; }

    public static async Task<Forger> ConnectAsync(HostCluster cluster, string pretended, string victim)
    {
        var forger = new Forger(cluster, pretended, victim);
        var stream = forger._stream = await forger._transport.OpenAsync(forger._sender, CancellationToken.None);
        forger._reading = new FrameReader(forger.Identity, _ => { }, forger.OnReply)
            .RunAsync(stream.Input, CancellationToken.None);
        return forger;
    }

    public async Task<PeerReply> AskAsync(PeerRequest request)
    {
        var id = Interlocked.Increment(ref _last);
        var reply = _waiting[id] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Assert.True(_sender.TryAdd(id, request, PeerRequestCodec.Write));
        return await reply.Task.Soon();
    }

    /// <summary>Sends any bytes as a request, in an intact frame.</summary>
    /// <returns>False if the victim ended the stream.</returns>
    public async Task<bool> SendAsync(byte[] message)
    {
        var writes = _sender.Writes;
        _sender.TryAdd(Interlocked.Increment(ref _last), message, (to, bytes) => to.Raw(bytes));
        while (_sender.Writes < writes + 2 && !_reading.IsCompleted) await Task.Yield(); // until it is sent
        var ping = AskAsync(PeerRequest.Ping.Instance);
        return await Task.WhenAny(ping, _reading).Soon() == ping;
    }

    public async ValueTask DisposeAsync()
    {
        if (_stream is not null) await _stream.DisposeAsync();
        await _reading.ContinueWith(_ => { }, TaskScheduler.Default);
        _transport.Dispose();
        foreach (var waiting in _waiting.Values) waiting.TrySetCanceled(); // or its timeout would keep all of this
    }

    private void OnReply(long id, ref ByteReader body)
    {
        var reply = PeerReplyCodec.Read(ref body);
        if (_waiting.TryRemove(id, out var waiting)) waiting.SetResult(reply);
    }
}
