using System.IO.Pipelines;
using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Simulation.Shells;

/// <summary>The wire to one peer: hellos and frames as bytes, by the product's own codecs.</summary>
internal sealed class SimulatedWire(
    ShellWorld world, ShellNode node, Process process, ShellNode peer) : IPeerTransport
{
    private readonly End _self = new(node, process);

    public async Task<Hello> IntroduceAsync(Hello mine, CancellationToken cancellation)
    {
        var sent = mine.Encode();
        var answer = await world.Network.CallAsync(_self, peer, there =>
            node.IsOlder == peer.IsOlder ? there.MeetAsync(sent) : throw new OlderReleaseException());
        return Hello.Decode(answer);
    }

    public async Task<IPeerStream> OpenAsync(FrameSender sender, CancellationToken cancellation)
    {
        var connection = await world.Network.CallAsync(_self, peer, there =>
            node.IsOlder == peer.IsOlder ? Task.FromResult(there.Accept(_self)) : throw new OlderReleaseException());
        return new OpenStream(connection, process, sender);
    }

    public void Dispose()
    {
    }

    private sealed class OpenStream : IPeerStream
    {
        private readonly Connection _connection;
        private readonly CancellationTokenSource _ended = new();

        public OpenStream(Connection connection, Process process, FrameSender sender)
        {
            _connection = connection;
            _ = sender.RunAsync(new SendingStream(connection.ToServer, process), _ended.Token);
        }

        public PipeReader Input => _connection.ToClient.Reader;

        public int Level => FeatureLevel.Latest;

        public ValueTask DisposeAsync()
        {
            _ended.Cancel();
            _connection.Break();
            return ValueTask.CompletedTask;
        }
    }
}

/// <summary>Where peers reach this node.</summary>
internal sealed class SimulatedServer(
    ShellWorld world, ShellNode node, Process process, ILocalNode self, ILoggerFactory logs) : IPeerServer
{
    private readonly WatchedIdentity _self = new(world, node, process, self);

    public Task StartAsync()
    {
        node.Server = this;
        return Task.CompletedTask;
    }

    public async Task<byte[]> MeetAsync(byte[] hello)
    {
        var theirs = Hello.Decode(hello);
        await _self.MeetAsync(theirs, isAnswer: false);
        return _self.HelloTo(theirs.Node).Encode();
    }

    /// <exception cref="HttpRequestException">This node belongs to no cluster yet.</exception>
    public Connection Accept(End client)
    {
        if (_self.Hello.Configuration is not { } formed) throw new HttpRequestException("503");
        var connection = world.Network.Connect(client, new(node, process));
        _ = ServeAsync(connection, FrameIdentity.Of(formed));
        return connection;
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private async Task ServeAsync(Connection connection, FrameIdentity identity)
    {
        var session = new PeerSession(_self, identity, logs.CreateLogger("session"));
        var output = new SendingStream(connection.ToClient, process);
        try
        {
            await session.RunAsync(connection.ToServer.Reader, output, CancellationToken.None);
        }
        catch (CodecException e)
        {
            world.Fail(new Violation(null, $"{node.Id} cannot read a frame: {e.Message}"));
        }
        connection.Break();
    }
}

/// <summary>The sending end of a stream; what is written gathers for a moment now and then.</summary>
internal sealed class SendingStream(ByteStream stream, Process process) : Stream
{
    private bool _isSlow;

    public override bool CanRead => false;
    public override bool CanSeek => false;
    public override bool CanWrite => true;
    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public override ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        stream.Write(buffer.Span);
        return ValueTask.CompletedTask;
    }

    public override Task FlushAsync(CancellationToken cancellationToken)
    {
        _isSlow = !_isSlow;
        if (!_isSlow) return Task.CompletedTask;
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        process.Schedule(1, done.SetResult);
        return done.Task;
    }

    public override void Flush() => throw new NotSupportedException();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
}

/// <summary>The node as its peers see it, and what it answers as the witness does.</summary>
internal sealed class WatchedIdentity(ShellWorld world, ShellNode node, Process process, ILocalNode self)
    : ILocalNode
{
    public FrameIdentity? Identity => self.Identity;

    public int Level => self.Level;

    public long ClearEpoch => self.ClearEpoch;

    public Hello Hello => self.Hello;

    public FrameStamp Stamp => self.Stamp;

    public Hello HelloTo(NodeId peer) => self.HelloTo(peer);

    public Task MeetAsync(Hello theirs, bool isAnswer) => self.MeetAsync(theirs, isAnswer);

    public NodeId? Saw(FrameStamp stamp) => self.Saw(stamp);

    public FrameIdentity? IdentityFor(NodeId peer) => self.IdentityFor(peer);

    public void Answer(PeerRequest request, Action<PeerReply> reply)
    {
        var (dice, most) = (world.Dice, world.Plan.Timing.Operation / 3);
        if (request is PeerRequest.Forward { Request: { } } or PeerRequest.ForwardMany
            && !world.IsCalm && dice.Chance(world.Plan.GrainFails))
        {
            process.Schedule(dice.Pick(0, dice.Around(most)), () => self.Answer(request, _ => { }));
            process.Schedule(dice.Pick(0, dice.Around(most)), () => reply(new PeerReply.Unreachable("It is lost.")));
            return;
        }
        if (world.IsLost(request) || (request is PeerRequest.Ping && node == world.WithoutPongs))
        {
            reply(new PeerReply.Unreachable("It is lost."));
            return;
        }
        var delay = world.DelaysReply?.Invoke(request) ?? 0;
        var key = ((request as PeerRequest.Protocol)?.Request as Request.OfKey)?.Key;
        if (request is PeerRequest.Protocol asked) world.Note(key, $"{node.Id} is asked: {asked.Request}");
        self.Answer(request, answer =>
        {
            if ((request, answer) is (PeerRequest.Protocol question, PeerReply.Protocol told))
            {
                world.Note(key, $"{node.Id} answers {question.Request}: {told.Reply}");
                if (!process.IsOver) world.Witness.Answered(node, question, told.Reply);
            }
            // Like a pong, a page of changes would spread the node's clear epoch.
            if (node == world.WithoutPongs && answer is PeerReply.Changes page) answer = page with { Epoch = 0 };
            if (!process.IsOver)
                foreach (var (accept, vote) in WatchedAccepts.Of(request, answer))
                    world.Witness.Answered(node, accept, vote);
            if (delay > 0) process.Schedule(delay, () => reply(answer));
            else reply(answer);
        });
    }
}
