namespace OrleansKv.Storage.Tests;

/// <summary>The files of a write-ahead log in memory, with what a power failure would leave of them.</summary>
internal sealed class SimulatedLogFolder : ILogFolder
{
    private const int Sector = 512;

    private readonly SortedDictionary<string, SimulatedFile> _files = [];

    /// <summary>Called after every write, change of length and sync.</summary>
    public Action Changed { get; set; } = () => { };

    /// <summary>Whether a file cannot grow, as on a full disk.</summary>
    public bool IsFull { get; set; }

    public long Bytes => _files.Values.Sum(file => file.Length);

    public byte[] this[string name]
    {
        get => _files[name].Content;
        set => _files[name] = new(this, name, value);
    }

    public ILogFile Create(string name, byte[] content)
    {
        this[name] = [.. content];
        Changed();
        return _files[name];
    }

    public ILogFile? OpenToRead(string name) => _files.GetValueOrDefault(name);

    public void Delete(string name) => _files.Remove(name);

    public void ThrowIfMoved()
    {
    }

    public StoreException Lost(string name) => new($"{name} was lost");

    /// <summary>
    /// The files after a power failure. A file has its old or its new length. Each sector that was written since the
    /// last sync is old, new, partly new or garbage, whatever the order of the writes was.
    /// </summary>
    public SimulatedLogFolder AfterPowerFailure(Random random)
    {
        var after = new SimulatedLogFolder();
        foreach (var (name, file) in _files) after[name] = file.AfterPowerFailure(random);
        return after;
    }

    private sealed class SimulatedFile(SimulatedLogFolder folder, string name, byte[] content) : ILogFile
    {
        private readonly SortedSet<int> _unsynced = [];
        private byte[] _synced = [.. content];

        public byte[] Content { get; private set; } = content;

        public long Length
        {
            get => Content.Length;
            set
            {
                Content = Resized(Content, value);
                folder.Changed();
            }
        }

        public bool IsGoneFromPath => folder.OpenToRead(name) != this;

        public bool TryRead(Span<byte> buffer, long offset)
        {
            if (offset + buffer.Length > Length) return false;
            Content.AsSpan((int)offset, buffer.Length).CopyTo(buffer);
            return true;
        }

        public void Write(ReadOnlySpan<byte> bytes, long offset)
        {
            if (folder.IsFull && offset + bytes.Length > _synced.Length) throw new StoreException("disk full");
            if (offset + bytes.Length > Length) Content = Resized(Content, offset + bytes.Length);
            bytes.CopyTo(Content.AsSpan((int)offset));

            // The operating system writes whole pages.
            var end = SegmentFormat.WholePages(offset + bytes.Length);
            for (var at = offset / SegmentFormat.Page * SegmentFormat.Page; at < end; at += Sector) _unsynced.Add(
                (int)at);
            folder.Changed();
        }

        public void Sync()
        {
            _synced = [.. Content];
            _unsynced.Clear();
            folder.Changed();
        }

        public void Dispose()
        {
        }

        public byte[] AfterPowerFailure(Random random)
        {
            var after = Resized(_synced, random.Next(2) == 0 ? _synced.Length : Content.Length);
            var faults = random.Next(3) switch { 0 => 0.0, 1 => 0.1, _ => 0.7 };
            foreach (var at in _unsynced.Where(at => at + Sector <= Math.Min(after.Length, Content.Length)))
            {
                var sector = after.AsSpan(at, Sector);
                var written = Content.AsSpan(at, Sector);
                if (random.NextDouble() >= faults) written.CopyTo(sector);
                else if (random.Next(3) == 0) random.NextBytes(sector);
                else if (random.Next(2) == 0) written[..random.Next(Sector)].CopyTo(sector);
            }
            return after;
        }

        private static byte[] Resized(byte[] bytes, long length)
        {
            var resized = new byte[length];
            Array.Copy(bytes, resized, Math.Min(length, bytes.Length));
            return resized;
        }
    }
}
