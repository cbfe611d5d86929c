using System.Buffers;
using OrleansKv.Api.Watching;

namespace OrleansKv.Api.Tests;

public class EventStreamTests
{
    [Fact]
    public void An_event_after_a_large_one_is_whole()
    {
        var value = new Value(new byte[Limits.ValueBytes], Value.Binary);
        EventStream.Write(new Discarded(), new(WatchKind.Put, "t", Key.From("k"), 1, value), withValues: true);
        var written = new ArrayBufferWriter<byte>();
        EventStream.Write(written, new(WatchKind.Delete, "u", Key.From("k"), 2), withValues: true);
        Assert.Equal(
            "event: delete\nid: u\ndata: {\"key\":\"k\",\"revision\":2}\n\n"u8.ToArray(),
            written.WrittenSpan.ToArray());
    }

    private sealed class Discarded : IBufferWriter<byte>
    {
        private byte[] _part = new byte[4096];

        public void Advance(int count)
        {
        }

        public Memory<byte> GetMemory(int sizeHint = 0) => Part(sizeHint);

        public Span<byte> GetSpan(int sizeHint = 0) => Part(sizeHint);

        private byte[] Part(int sizeHint)
        {
            if (_part.Length < sizeHint) _part = new byte[sizeHint];
            return _part;
        }
    }
}
