using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Support;

/// <summary>
/// A replica with a store in memory that answers before Send returns, or not at all.
/// </summary>
internal sealed class InstantLink(NodeId node) : IReplicaLink
{
    private readonly List<(PeerRequest Request, Action<PeerReply> Reply)> _held = [];

    public MemoryStore Store { get; } = new(node, Guid.NewGuid());

    public List<PeerRequest> Requests { get; } = [];

    public NodeId Node => node;

    public bool IsReachable { get; set; } = true;

    /// <summary>What the clock of the node shows; null: the clock of the test.</summary>
    public Func<ClockReading>? Shows { get; set; }

    public ClockReading? Clock => Shows?.Invoke();

    public PolicyReport? Policies => new(Stored: 0);

    public bool HasRoom => Store.Room == DiskRoom.Ample;

    /// <summary>Keeps what is sent, unanswered, until <see cref="Release"/>.</summary>
    public bool Holds { get; set; }

    /// <summary>Answers instead of the replica when it returns something.</summary>
    public Func<PeerRequest, PeerReply?>? Instead { get; set; }

    /// <summary>Gets every request instead of the replica, and answers when it likes.</summary>
    public Action<PeerRequest, Action<PeerReply>>? Takes { get; set; }

    public IEnumerable<T> Of<T>() =>
        Requests.OfType<PeerRequest.Protocol>().Select(m => m.Request).OfType<T>();

    public void Send(PeerRequest request, Action<PeerReply> reply)
    {
        CheckEncoding(request);
        Requests.Add(request);
        if (Takes is not null) Takes(request, reply);
        else if (Instead?.Invoke(request) is { } other) reply(other);
        else if (!IsReachable) reply(new PeerReply.Unreachable("down"));
        else if (Holds) _held.Add((request, reply));
        else reply(Answer(request));
    }

    /// <summary>Answers what was held.</summary>
    public void Release()
    {
        Holds = false;
        var held = _held.ToArray();
        _held.Clear();
        foreach (var (request, reply) in held) reply(Answer(request));
    }

    public PeerReply Answer(PeerRequest request) => request switch
    {
        PeerRequest.Protocol m => new PeerReply.Protocol(Apply(m.Request)),
        PeerRequest.Changes m => PeerReply.Changes.Of(Store, m),
        PeerRequest.Scan m => new PeerReply.Scan(Store.Scan(m.Prefix, m.After, m.Limit)),
        PeerRequest.Rows m => ReplicaScan.Rows(Store, new(), m),
        PeerRequest.Page m => ReplicaPage.Read(Store, new(), m),
        PeerRequest.Count m => ReplicaScan.Count(rows => ReplicaScan.Rows(Store, new(), rows), m),
        PeerRequest.Ballots m => ReplicaScan.Ballots(Store, m.Keys),
        PeerRequest.Heads m => HandoverScan.Heads(Store, m),
        PeerRequest.Entries m => HandoverScan.Entries(Store, m.Keys),
        PeerRequest.Copy m => HandoverScan.Copy(Store, m),
        PeerRequest.Census m => ReplicaScan.Census(Store, new(), m.Keys.Span),
        PeerRequest.Block m => new SnapshotBlock(Store, m).Read(),
        PeerRequest.Recall m => new PeerReply.Recalled(new DroppedIds().Recall(m.Query)), // as after a restart
        _ => throw new InvalidOperationException($"{request}"),
    };

    /// <summary>Throws if a real peer could not decode the request, for example because it exceeds a limit.</summary>
    private static void CheckEncoding(PeerRequest request)
    {
        var written = new ByteWriter();
        PeerRequestCodec.Write(written, request);
        var reader = new ByteReader(written.ToArray());
        PeerRequestCodec.Read(ref reader, request.ConfigurationEpoch);
    }

    private Reply Apply(Request request)
    {
        var key = (request as Request.OfKey)?.Key;
        Register? row = key is { } k ? Store.Read(k) : null;
        var step = Acceptor.On(Store.State, row, request);
        var batch = new StoreBatch();
        if (step.State != Store.State) batch.State = step.State;
        if (key is { } changed && step.Row != row) batch.Rows[changed] = step.Row;
        Store.Commit(batch);
        return step.Reply;
    }
}
