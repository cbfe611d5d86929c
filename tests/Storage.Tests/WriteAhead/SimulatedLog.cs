using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Storage.Tests;

/// <summary>A real <see cref="WriteAheadLog"/> on a simulated disk, with a database that only counts commits.</summary>
internal sealed class SimulatedLog(int seed) : ILoggedDatabase
{
    public const int SegmentBytes = 12 * SegmentFormat.Page;

    private static readonly Guid Disk = new("00000000-0000-0000-0000-000000000001");

    /// <summary>The batches of all commits that were begun, from commit 1 on.</summary>
    private readonly List<byte[]> _batches = [];
    private long _applied;
    private long? _flushing;

    public Random Random { get; } = new(seed);

    public FakeTimeProvider Time { get; } = new();

    public SimulatedLogFolder Folder { get; private set; } = new();

    public WriteAheadLog Log { get; private set; } = null!;

    /// <summary>The last commit that the log has returned from.</summary>
    public long Acknowledged { get; private set; }

    /// <summary>The last commit that the database would have after a power failure.</summary>
    public long Durable { get; private set; }

    /// <summary>A negative control: every lap has the salt that clients guess.</summary>
    public bool HasNoSalt { get; init; }

    /// <summary>A negative control: the log sees no reason to flush before it reuses a segment.</summary>
    public bool SkipsFlushBeforeReuse { get; init; }

    public long FlushedCommit => SkipsFlushBeforeReuse ? _applied : Durable;

    public void Flush()
    {
        Durable = _applied;
        _flushing = null;
    }

    public bool TryStartFlush()
    {
        if (_flushing is not null) return false;
        _flushing = _applied;
        return true;
    }

    public void EndFlush()
    {
        Durable = _flushing ?? Durable;
        _flushing = null;
    }

    /// <summary>Starts on these files as a store does: replays them, flushes, and begins a new log.</summary>
    /// <param name="changed">Called after every change of the files, once both exist.</param>
    public void Start(SimulatedLogFolder folder, Action? changed = null)
    {
        var isNew = folder.Bytes == 0;
        Folder = folder;
        Acknowledged = _applied = isNew ? 0 : Recover(folder).Last;
        _batches.RemoveRange((int)_applied, _batches.Count - (int)_applied);
        Flush();
        changed ??= () => { };
        if (!isNew) folder.Changed = changed;
        Log = new(folder, this, new(Disk, SegmentBytes, Time, NewSalt), _applied);
        folder.Changed = changed;
    }

    /// <summary>Commits random bytes. On each further page they imitate the record of a later commit.</summary>
    public byte[] Commit(int bytes)
    {
        var number = _applied + 1;
        var batch = new byte[bytes];
        Random.NextBytes(batch);
        const int Forged = 16;
        for (var at = SegmentFormat.Page - RecordHeader.Bytes; at + 100 < bytes; at += SegmentFormat.Page)
        {
            var checksum = Crc32C.Of(batch.AsSpan(at + RecordHeader.Bytes, Forged));
            new RecordHeader(Salt: 0, number + Random.Next(1, 20), Forged, checksum).Write(batch.AsSpan(at));
        }
        _batches.Add(batch);
        Log.Commit(number, batch, () => _applied = number);
        Acknowledged = number;
        return batch;
    }

    /// <summary>Replays the files, which must give only real commits.</summary>
    /// <returns>The last commit up to which none is missing, and what the log has reported.</returns>
    public (long Last, LogFault? Fault) Recover(SimulatedLogFolder folder)
    {
        var replayed = new List<byte[]>();
        var fault = LogReplay.Run(folder, Disk, Durable, batch => replayed.Add(batch.ToArray()));
        var last = Durable;
        foreach (var batch in replayed)
        {
            var number = 1 + _batches.FindLastIndex(real => real.AsSpan().SequenceEqual(batch));
            Assert.True(number > 0, $"seed {seed}: a value has passed for a commit");
            Assert.True(number == last + 1 || fault is not null, $"seed {seed}: commit {number} follows {last}");
            if (number == last + 1) last = number;
        }
        return (last, fault);
    }

    /// <summary>Demands every acknowledged commit, and no false alarm.</summary>
    public void AssertRecovers(SimulatedLogFolder folder)
    {
        var (last, fault) = Recover(folder);
        Assert.True(last >= Acknowledged, $"seed {seed}: commit {last + 1} of {Acknowledged} is lost ({fault})");
        Assert.True(fault is null, $"seed {seed}: a false alarm: {fault}");
    }

    private UInt128 NewSalt() => HasNoSalt ? 0 : new UInt128((ulong)Random.NextInt64(), (ulong)Random.NextInt64());
}
