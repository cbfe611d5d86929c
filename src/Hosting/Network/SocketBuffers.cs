using System.Buffers;
using System.Collections.Concurrent;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;

namespace OrleansKv.Hosting.Network;

/// <summary>
/// The pool of buffers for a port's connections. A connection stops reading ahead, and makes its writer wait, once it
/// buffers its share of the memory, which may be a single block. That would slow large values down, so the pool hands
/// out large blocks while it has them, and small ones when many connections are busy.
/// </summary>
internal sealed class SocketBuffers : MemoryPool<byte>, IMemoryPoolFactory<byte>
{
    private const int SmallBytes = 4 * 1024;
    private const int LargeBytes = 64 * 1024;

    /// <summary>The bounds of what a connection buffers in each direction before it waits.</summary>
    private const int MinShare = SmallBytes / 2, MaxShare = LargeBytes;

    /// <summary>The most small blocks that are kept for reuse. After a flood, the rest become garbage.</summary>
    private const int KeptSmallBlocks = 1024;

    /// <summary>The number of large blocks: 32 MiB of them, or 8 MiB on the smallest node.</summary>
    private static readonly int LargeBlocks = (int)(512 * MemoryLimit.Share);

    private readonly ConcurrentQueue<Block> _large = [];
    private readonly ConcurrentQueue<Block> _small = [];
    private int _largeCreated;
    private int _smallKept;

    public override int MaxBufferSize => SmallBytes;

    /// <summary>Bounds the buffers of a server's socket transport.</summary>
    /// <param name="connections">The server's connection limit.</param>
    public static void Use(IServiceCollection services, int connections)
    {
        // Both directions together get half of the memory that no other budget needs.
        var share = Math.Clamp(MemoryLimit.SpareBytes / 4 / connections, MinShare, MaxShare);
        services.AddSingleton<IMemoryPoolFactory<byte>, SocketBuffers>();
        services.Configure<SocketTransportOptions>(
            sockets => sockets.MaxReadBufferSize = sockets.MaxWriteBufferSize = share);
    }

    public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => this;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(minBufferSize, SmallBytes);
        if (_large.TryDequeue(out var block)) return block;
        if (_largeCreated < LargeBlocks && Interlocked.Increment(ref _largeCreated) <= LargeBlocks)
            return new Block(this, GC.AllocateUninitializedArray<byte>(LargeBytes, pinned: true));
        if (!_small.TryDequeue(out block)) return new Block(this, GC.AllocateUninitializedArray<byte>(SmallBytes));
        Interlocked.Decrement(ref _smallKept);
        return block;
    }

    protected override void Dispose(bool disposing)
    {
        // All listeners share the pool, and each disposes it. Its blocks are ordinary arrays.
    }

    private void Return(Block block)
    {
        if (block.Memory.Length == LargeBytes) _large.Enqueue(block);
        else if (Interlocked.Increment(ref _smallKept) <= KeptSmallBlocks) _small.Enqueue(block);
        else Interlocked.Decrement(ref _smallKept);
    }

    private sealed class Block(SocketBuffers pool, byte[] bytes) : IMemoryOwner<byte>
    {
        public Memory<byte> Memory => bytes;

        public void Dispose() => pool.Return(this);
    }
}
