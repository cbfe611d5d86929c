using Orleans.EventSourcing;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace OrleansKv.GrainState;

public interface IJournal : IGrainWithIntegerKey
{
    /// <returns>The confirmed events that were applied in their order.</returns>
    Task<int> RaiseAsync(int events);
}

[GenerateSerializer]
public sealed record Deposited([property: Id(0)] int Number, [property: Id(1)] Guid Reference);

[GenerateSerializer]
public sealed class Deposits
{
    [Id(0)] public int InOrder { get; set; }

    public void Apply(Deposited deposit) => InOrder += deposit.Number == InOrder ? 1 : 0;
}

public sealed class Journal : JournaledGrain<Deposits, Deposited>, IJournal
{
    /// <summary>Orleans writes the whole log for each confirmation.</summary>
    private const int Together = 2500;

    public async Task<int> RaiseAsync(int events)
    {
        await RefreshNow();
        foreach (var numbers in Enumerable.Range(Version, events).Chunk(Together))
        {
            RaiseEvents(numbers.Select(number => new Deposited(number, Guid.NewGuid())).ToList());
            await ConfirmEvents();
        }
        return State.InOrder;
    }
}

public interface ISubscriber : IGrainWithIntegerKey;

public sealed class Subscriber : Grain, ISubscriber, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<int>()
        .ResumeAsync((_, _) => GrainFactory.GetGrain<IReached>(0).AddAsync(this.GetPrimaryKeyLong()));
}

/// <summary>The subscribers that have received an event.</summary>
public interface IReached : IGrainWithIntegerKey
{
    Task AddAsync(long subscriber);

    Task<int> CountAsync();
}

public sealed class Reached : Grain, IReached
{
    private readonly HashSet<long> _subscribers = [];

    public Task AddAsync(long subscriber) => Task.FromResult(_subscribers.Add(subscriber));

    public Task<int> CountAsync() => Task.FromResult(_subscribers.Count);
}

public interface IBlob : IGrainWithIntegerKey
{
    /// <returns>Its new version, which is the seed of its bytes.</returns>
    Task<int> WriteAsync(int bytes);

    Task<string> CheckAsync();
}

[GenerateSerializer]
public sealed record BlobState([property: Id(0)] int Version, [property: Id(1)] byte[] Bytes);

public sealed class Blob([PersistentState("blob")] IPersistentState<BlobState> blob) : Grain, IBlob
{
    public async Task<int> WriteAsync(int bytes)
    {
        blob.State = new(blob.State.Version + 1, BytesOf(blob.State.Version + 1, bytes));
        await blob.WriteStateAsync();
        return blob.State.Version;
    }

    public Task<string> CheckAsync()
    {
        var (version, bytes) = blob.State;
        var isWhole = bytes.AsSpan().SequenceEqual(BytesOf(version, bytes.Length));
        return Task.FromResult($"version {version}, {bytes.Length} bytes, {(isWhole ? "whole" : "damaged")}");
    }

    private static byte[] BytesOf(int version, int length)
    {
        var bytes = new byte[length];
        new Random(version).NextBytes(bytes);
        return bytes;
    }
}
