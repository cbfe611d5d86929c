using OrleansKv.Hosting.Network;

namespace OrleansKv.Hosting.Options;

/// <summary>Derives the addresses that a node binds from its addresses in the cluster file.</summary>
internal static class NodeListeners
{
    extension(NodeAddress node)
    {
        /// <summary>The host at which other nodes reach this node.</summary>
        public string PeerHost => new ListenAddress("peer", node.Peer).Host;

        public ListenAddress HttpListener => new("HTTP", node.Listen?.Http ?? node.Http);

        public ListenAddress PeerListener => new("peer", node.Listen?.Peer ?? node.Peer);

        public ListenAddress? RedisListener => node.Redis is null ? null : new("Redis", node.Redis);
    }
}
