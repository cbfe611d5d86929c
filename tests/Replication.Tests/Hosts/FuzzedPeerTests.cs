using OrleansKv.Consensus.Binary;
using OrleansKv.Replication.Peers;
using OrleansKv.TestKit.Messages;

namespace OrleansKv.Replication.Hosts;

/// <summary>Random and damaged requests in intact frames, from a program that passes for another node.</summary>
[Tier(2)]
public sealed class FuzzedPeerTests
{
    [Fact]
    public async Task The_cluster_serves_whatever_a_peer_sends()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        Forger? forger = null;
        foreach (var seed in Fuzz.Seeds(usually: 500))
        {
            forger ??= await Forger.ConnectAsync(cluster, pretended: "C", victim: "A");
            if (await forger.SendAsync(Request(seed))) continue;
            await forger.DisposeAsync();
            forger = null;
        }
        if (forger is not null) await forger.DisposeAsync();
        foreach (var node in cluster.Hosts.Keys)
        {
            Assert.IsType<Outcome.Committed>(await cluster.SetAsync(node, "after", node));
            foreach (var reader in cluster.Hosts.Keys) Assert.Equal(node, await cluster.GetAsync(reader, "after"));
        }
        Assert.Empty(cluster.Fatal);
    }

    private static byte[] Request(int seed)
    {
        var (samples, random) = (new RandomMessages(seed), new Random(seed));
        var to = new ByteWriter();
        PeerRequestCodec.Write(to, new PeerRequest.Protocol(samples.Request()));
        var bytes = to.ToArray();
        for (var hits = random.Next(4); hits > 0; hits--)
            bytes[random.Next(bytes.Length)] = (byte)random.Next(random.Next(2) == 0 ? 32 : 256);
        return bytes;
    }
}
