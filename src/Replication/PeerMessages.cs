using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication;

/// <summary>
/// Carries opaque messages of higher layers to the other nodes, in order, on the replicas' connections.
/// </summary>
internal sealed class PeerMessages(ReplicaSet replicas) : IPeerMessages
{
    private volatile Func<byte[], Task<byte[]>>? _answer;

    public async Task<IReadOnlyDictionary<string, byte[]>> AskAllAsync(byte[] message)
    {
        var request = new PeerRequest.Message(message);
        var asked = replicas.Links.Where(link => link.Node != replicas.Self)
            .Select(link => (link.Node, Reply: link.AskAsync(request, replicas))).ToArray();
        var answers = new Dictionary<string, byte[]>();
        foreach (var (node, reply) in asked)
            if (await reply is PeerReply.Message { Bytes: [_, ..] answer })
                answers[node.ToString()] = answer;
        return answers;
    }

    public void Listen(Func<byte[], Task<byte[]>> answer) => _answer = answer;

    public async Task AnswerAsync(PeerRequest.Message request, Action<PeerReply> reply)
    {
        var answering = _answer?.Invoke(request.Bytes) ?? Task.FromResult<byte[]>([]);
        await ((Task)answering).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        reply(new PeerReply.Message(answering.IsCompletedSuccessfully ? await answering : []));
    }
}
