using System.Text;
using System.Text.Unicode;
using Microsoft.Extensions.Options;
using OrleansKv.Api;
using OrleansKv.Api.Budgets;
using OrleansKv.Api.Keys;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Keys;

/// <summary>
/// The store within the budgets of the node, and the one place that maps its failures to errors of Redis. Nothing is
/// canceled when a client leaves, and nothing is repeated: every call of the store ends by its own deadline.
/// </summary>
internal sealed class Keyspace(
    IKeyValueStore store, OperationIdAllocator ids, Admission admission, KeyNames names,
    IOptions<ApiOptions> options, TimeProvider time)
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(2);

    private readonly int _longestValue = options.Value.MaxValueBytes;

    /// <param name="mustExist">The command only reads or deletes: it may name a legacy key.</param>
    public Key KeyOf(byte[] name, bool mustExist = false)
    {
        if (!Utf8.IsValid(name)) throw new CommandException($"ERR {KeyError.NotUnicode.Message()}");
        var key = names.Parse(Encoding.UTF8.GetString(name), mustExist);
        return key.Problem is { } problem ? throw new CommandException($"ERR {problem.Detail}") : key.Value;
    }

    /// <summary>Text if the bytes are UTF-8, so that the other interfaces show it as such.</summary>
    public Value ValueOf(ReadOnlyMemory<byte> bytes) =>
        ValueOf(bytes, Utf8.IsValid(bytes.Span) ? Value.PlainText : Value.Binary);

    public Value ValueOf(ReadOnlyMemory<byte> bytes, string type)
    {
        CheckLength(bytes.Length);
        return new(bytes, type);
    }

    public void CheckLength(long bytes)
    {
        if (bytes > _longestValue) throw CommandException.TooLarge(_longestValue);
    }

    public OperationId NextId() => ids.Next();

    /// <returns>Null if there is no such key.</returns>
    public async ValueTask<ReadResult.Found?> ReadAsync(Key key)
    {
        var read = await store.GetAsync(key, Consistency.Linearizable, CancellationToken.None);
        return read is ReadResult.Unavailable unavailable
            ? throw CommandException.NotDone(unavailable.Reason)
            : read as ReadResult.Found;
    }

    /// <returns>Committed, or why the current value did not allow the change.</returns>
    public async ValueTask<WriteResult> ChangeAsync(Key key, Change change)
    {
        var bytes = change.Value?.Bytes.Length ?? 0;
        using var place = admission.TryChange(bytes) ?? await PlaceAsync(bytes);
        return Checked(await admission.ChangeAsync(store, key, change, CancellationToken.None));
    }

    public async ValueTask ClearAsync() => Checked(await store.ClearAsync(0, CancellationToken.None));

    public async ValueTask<ListResult> ListAsync(ListQuery query)
    {
        await WaitForRoomAsync(admission.TryList);
        try
        {
            var page = await store.ListAsync(query, CancellationToken.None);
            return page.Error is { } error ? throw CommandException.NotDone(error) : page;
        }
        finally
        {
            admission.EndList();
        }
    }

    /// <summary>Tries with growing pauses, for <see cref="RedisLimits.RoomTimeout"/>.</summary>
    /// <exception cref="CommandException">There is still no room.</exception>
    public async ValueTask WaitForRoomAsync(Func<bool> tryTake)
    {
        var since = time.GetTimestamp();
        while (!tryTake())
        {
            var waited = time.GetElapsedTime(since);
            if (waited >= RedisLimits.RoomTimeout) throw CommandException.Overloaded;
            await Task.Delay(FirstPause + (waited / 4), time);
        }
    }

    private async ValueTask<WorkLimit.Place> PlaceAsync(int bytes)
    {
        WorkLimit.Place? place = null;
        await WaitForRoomAsync(() => (place = admission.TryChange(bytes)) is not null);
        return place!;
    }

    private static WriteResult Checked(WriteResult result) => result switch
    {
        WriteResult.NotApplied refused => throw CommandException.NotDone(refused.Reason),
        WriteResult.InsufficientStorage full =>
            throw new CommandException(
                $"{CommandException.Full} The disks are full, and nothing was changed. {full.Reason}"),
        WriteResult.Unknown unknown => throw new CommandException(
            $"{CommandException.Unknown} The change may or may not have taken effect: read the key to find out."
            + $" {unknown.Reason}"),
        _ => result,
    };
}
