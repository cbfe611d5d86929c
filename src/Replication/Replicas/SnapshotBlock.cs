using System.Buffers.Binary;
using System.Security.Cryptography;
using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Replicas;

/// <summary>
/// Reads the next rows of a snapshot to compute their digest and, on request, their backup records (rule R140). Only
/// entries with a lock or a history are decoded.
/// </summary>
internal sealed class SnapshotBlock(IRows snapshot, PeerRequest.Block request)
{
    private readonly ReplicaState _state = snapshot.State;
    private readonly ByteWriter _heads = new(32 * 1024);
    private BackupRecords? _records = request.WithRecords ? new() : null;
    private string? _end;
    private long _highest;

    /// <summary>
    /// The rows and bytes read so far, counted separately for rows with an entry in the current clear epoch and for all
    /// others.
    /// </summary>
    private (int Rows, int Bytes) _current, _others;

    public PeerReply.Block Read()
    {
        snapshot.VisitRecords(request.Keys.Span, Add);
        var hash = BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(_heads.Written));
        return new(_state.Epoch, hash, _end, Math.Max(_highest, _state.Floor.Revision)) { Records = _records };
    }

    /// <summary>
    /// Adds a row to the block, and returns whether to continue. Snapshots with the same entries stop at the same key,
    /// unless one has many other rows.
    /// </summary>
    private bool Add(RecordView row)
    {
        // Only the row-by-row merge knows which system keys belong in a backup, so leave these few pages to it.
        if (!request.Keys.ShowsSystem && row.Name.StartsWith("_/"u8)) _records = null;
        if (request.WithRecords && _records is null) return false;
        var isCurrent = !row.Accepted.IsNone && row.Epoch == row.EpochOfKey(_state.Epoch);
        if (!row.Accepted.IsNone) AddEntry(row, isCurrent);
        ref var read = ref isCurrent ? ref _current : ref _others;
        read = (read.Rows + 1, read.Bytes + row.Name.Length + row.Bytes);
        var isFull = read.Rows == request.Limit || read.Bytes >= PeerRequest.Page.MaxBytes;
        if (isFull) _end = KeySpan.Above(row.Key.Text);
        return !isFull;
    }

    private void AddEntry(RecordView row, bool isCurrent)
    {
        var entry = EntryCodec.TryReadPlain(row.EncodedEntry, out var plain) ? null : row.ToEntry();
        _highest = Math.Max(_highest, entry?.HighestRevision ?? plain.Revision);
        if (!isCurrent) return;
        _heads.Bytes(row.Name);
        EntryCodec.Write(_heads, row.Accepted);
        if (entry?.Lock is not null) _records = null; // rule R83
        else if (plain.HasValue)
            _records?.Add(row.Name, plain.ContentType, plain.Value, plain.Revision, plain.ExpiresAt);
        else if (_records is not null && entry?.ToBackup(row.Key) is { } saved) _records.Add(saved);
    }
}
