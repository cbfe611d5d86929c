using System.Threading.Channels;
using Microsoft.Extensions.Configuration;

namespace OrleansKv.Client;

/// <summary>Provides the keys with a prefix as settings. A load lists them, and a watch keeps them current.</summary>
internal sealed class SettingsProvider : ConfigurationProvider, IDisposable
{
    /// <summary>
    /// How long changes must pause before they are published, so that a burst causes only a few reloads.
    /// </summary>
    private static readonly TimeSpan Quiet = TimeSpan.FromMilliseconds(250);

    /// <summary>The most <see cref="Quiet"/> periods by which continuous changes can delay a reload.</summary>
    private const int MaxPostponements = 8;

    /// <summary>The pause before a watch that was refused is opened again.</summary>
    private static readonly TimeSpan RefusalPause = TimeSpan.FromSeconds(5);

    private readonly IKeyValueClient _client;
    private readonly string _prefix;
    private readonly bool _isOptional;
    private readonly TimeProvider _time;
    private readonly HostLog _log;
    private readonly CancellationTokenSource _disposed = new();
    private readonly Channel<bool> _changed = Channel.CreateBounded<bool>(1);

    /// <summary>The lock that allows one load at a time. It also guards <see cref="_watch"/>.</summary>
    private readonly Lock _loading = new();

    /// <summary>Ends the current watch; null before the first load.</summary>
    private CancellationTokenSource? _watch;

    /// <summary>Guards the fields below it. Never held while the store or a listener is called.</summary>
    private readonly Lock _gate = new();

    /// <summary>
    /// The settings of each key. A listing or snapshot replaces this dictionary only once it is complete.
    /// </summary>
    private Dictionary<string, KeySettings> _keys = [];
    private HashSet<(string Setting, string Loser, string Winner)> _conflicts = [];

    /// <summary>Why the settings are stale, as it was logged; null while they are current.</summary>
    private string? _failure;

    public SettingsProvider(IKeyValueClient client, string prefix, bool isOptional, TimeProvider time)
    {
        (_client, _prefix, _isOptional, _time) = (client, prefix, isOptional, time);
        _log = new(this, (client as IChangeClient)?.Logger);
    }

    /// <summary>
    /// Loads all settings and starts watching them. Only the first load throws. A running watch is stopped during the
    /// listing, so that neither overwrites the other's newer data.
    /// </summary>
    public override void Load()
    {
        lock (_loading)
        {
            if (_disposed.IsCancellationRequested) return;
            var isFirst = _watch is null;
            _watch?.Cancel();
            _watch?.Dispose();
            try
            {
#pragma warning disable RS0030 // the interface is synchronous
                Task.Run(() => ListAsync(mayThrow: isFirst && !_isOptional)).GetAwaiter().GetResult();
#pragma warning restore RS0030
            }
            catch (Exception e) when (!isFirst || (_isOptional && e is StoreUnavailableException))
            {
                NoteFailure(e);
            }
            _watch = CancellationTokenSource.CreateLinkedTokenSource(_disposed.Token);
            var stop = _watch.Token;
            _ = Task.Run(() => FollowAsync(stop));
            if (!isFirst) return;
            _log.AwaitHost();
            _ = Task.Run(PublishAsync);
        }
    }

    /// <summary>The client, if it was created for this provider and must be disposed with it.</summary>
    public IDisposable? OwnClient { get; init; }

    public void Dispose()
    {
        _disposed.Cancel();
        OwnClient?.Dispose();
        _changed.Writer.TryComplete();
        _log.Dispose();
    }

    public override string ToString() => $"OrleansKv '{_prefix}'";

    private async Task ListAsync(bool mayThrow)
    {
        var listed = new Dictionary<string, KeySettings>();
        await foreach (var entry in _client.ListAsync(_prefix, values: true, _disposed.Token).ConfigureAwait(false))
            lock (_gate) Put(listed, entry.Key, entry.Value!);
        if (mayThrow && listed.FirstOrDefault(key => key.Value.IsBrokenFile) is { Value: { } file, Key: var name })
            throw new FormatException($"The settings in the key '{name}' cannot be read: {file.Error}.");
        lock (_gate)
        {
            _keys = listed;
            Data = Merge();
        }
    }

    private async Task FollowAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await WatchAsync(stop).ConfigureAwait(false);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                if (!stop.IsCancellationRequested) NoteFailure(e);
            }
            await KeySignal.PauseAsync(RefusalPause, _time, stop).ConfigureAwait(false);
        }
    }

    private async Task WatchAsync(CancellationToken stop)
    {
        Dictionary<string, KeySettings>? snapshot = [];
        var events = _client.WatchAsync(_prefix, new() { Snapshot = true, ReportConnection = true }, stop);
        await foreach (var e in events.ConfigureAwait(false))
            lock (_gate)
            {
                if (stop.IsCancellationRequested) return;
                var keys = snapshot ?? _keys;
                switch (e)
                {
                    case StoreEvent.Put put: Put(keys, put.Key, put.Value!); break;
                    case StoreEvent.Deleted deleted: keys.Remove(deleted.Key); break;
                    case StoreEvent.Expired expired: keys.Remove(expired.Key); break;
                    case StoreEvent.Cleared: keys.Clear(); break;
                    case StoreEvent.Resync: snapshot = []; break;
                    case StoreEvent.Synced: (_keys, snapshot) = (keys, null); break;
                    case StoreEvent.Disconnected lost:
                        _log.SettingsDisconnected(_prefix, _failure = lost.Reason);
                        continue;
                }
                if (snapshot is not null) continue;
                if (_failure is not null) _log.SettingsCurrent(_prefix);
                _failure = null;
                _changed.Writer.TryWrite(true);
            }
    }

    /// <summary>Records a key's new value. If it cannot be parsed, the key's earlier settings stay in effect.</summary>
    private void Put(Dictionary<string, KeySettings> keys, string key, Value value)
    {
        if (KeySettings.SectionOf(key, _prefix) is not { } section) return;
        var known = _keys.GetValueOrDefault(key);
        var read = known?.Value == value ? known : new(section, value);
        keys[key] = read.Error is null ? read : known ?? read;
        if (read == known) return;
        if (read.Error is { } error) _log.SettingsUnreadable(key, error);
        else foreach (var warning in read.Warnings) _log.SettingsDoubtful(key, warning);
    }

    private void NoteFailure(Exception e)
    {
        lock (_gate)
        {
            if (_failure != e.Message) _log.SettingsStale(_prefix, e.Message);
            _failure = e.Message;
        }
    }

    private async Task PublishAsync()
    {
        while (await _changed.Reader.WaitToReadAsync().ConfigureAwait(false))
        {
            for (var i = 0; i < MaxPostponements && _changed.Reader.TryRead(out _); i++)
                await KeySignal.PauseAsync(Quiet, _time, _disposed.Token).ConfigureAwait(false);
            try
            {
                if (!_disposed.IsCancellationRequested && TryUpdate()) OnReload();
            }
            catch (AggregateException e)
            {
                // A listener threw, as options validation does. Keep running, so that corrected settings are still
                // published.
                _log.SettingsRejected(_prefix, e);
            }
        }
    }

    /// <returns>Whether a setting has changed.</returns>
    private bool TryUpdate()
    {
        lock (_gate)
        {
            var settings = Merge();
            if (settings.Count == Data.Count && settings.All(s => Data.TryGetValue(s.Key, out var v) && v == s.Value))
                return false;
            Data = settings;
            return true;
        }
    }

    /// <summary>
    /// Merges the keys into settings. If several keys name one setting, the deepest wins, and of those the last in
    /// ordinal order.
    /// </summary>
    private Dictionary<string, string?> Merge()
    {
        var settings = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        var sources = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        var conflicts = new HashSet<(string, string, string)>();
        foreach (var (key, read) in _keys.OrderBy(k => k.Value.Depth).ThenBy(k => k.Key, StringComparer.Ordinal))
            foreach (var (name, value) in read.Settings)
            {
                if (sources.TryGetValue(name, out var rival) && _keys[rival].Depth == read.Depth
                    && settings[name] != value)
                    conflicts.Add((name, rival, key));
                (settings[name], sources[name]) = (value, key);
            }
        foreach (var (name, loser, winner) in conflicts.Except(_conflicts)) _log.SettingsConflict(winner, loser, name);
        _conflicts = conflicts;
        return settings;
    }
}
