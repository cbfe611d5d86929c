using System.Text;
using OrleansKv.Consensus;

namespace OrleansKv.TestKit.Processes;

/// <summary>The request with which a peer opens a stream. With an older level, it would be refused at once.</summary>
public static class PeerOpening
{
    public static byte[] Bytes => Encoding.ASCII.GetBytes(
        "GET /peer/stream HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\n"
        + $"Upgrade: orleanskv-frames\r\nOrleansKv-Feature-Level: {FeatureLevel.Latest}\r\n\r\n");
}
