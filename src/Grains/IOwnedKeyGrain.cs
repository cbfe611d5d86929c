using Orleans.Concurrency;
using OrleansKv.Consensus;
using OrleansKv.Replication.Operations;

namespace OrleansKv.Grains;

/// <summary>A key's grain as called by its own node: nothing is copied, validated or serialized.</summary>
/// <remarks>
/// Deadlines are milliseconds on the caller's <see cref="ClusterContext.Now"/>. They are not valid on
/// another node, where a call may end up if the grain moves: there it has the operation timeout instead. A grain of
/// another store, which a call may reach if two clusters share a membership table, carries nothing out.
/// </remarks>
[Alias("OrleansKv.OwnedKey")]
internal interface IOwnedKeyGrain : IGrainWithStringKey
{
    /// <param name="node">The number of the calling node.</param>
    /// <param name="cluster">The cluster of the calling node; empty if its program is older than that.</param>
    [AlwaysInterleave]
    [Alias("Propose")]
    ValueTask<OwnedWrite> ProposeAsync([Immutable] Change change, long deadline, int node, Guid cluster);

    /// <summary><see cref="ProposeAsync"/> as programs below <see cref="FeatureLevel.OwnedWrites"/> know it.</summary>
    [AlwaysInterleave]
    [Alias("Change")]
    Task<KeyWrite> ChangeAsync([Immutable] Change change, long deadline, int node, Guid cluster);

    /// <inheritdoc cref="ProposeAsync"/>
    [AlwaysInterleave]
    [Alias("Read")]
    Task<KeyRead> ReadAsync(long deadline, int node, Guid cluster);
}

/// <summary>
/// A result that Orleans passes to a caller in the same silo without copying it. Such a caller gets it before it is
/// there, and awaits it outside the grain: a call that waits in Orleans allocates a kilobyte more.
/// </summary>
[Immutable]
internal readonly record struct OwnedWrite(Task<WriteResult> Result)
{
    public OwnedWrite(WriteResult result) : this(Task.FromResult(result))
    {
    }
}

/// <summary>A result in serialized form, for the case that the grain has moved to another silo.</summary>
[GenerateSerializer, Alias("OrleansKv.OwnedWrite")]
internal struct WriteSurrogate
{
    [Id(0)] public KeyWrite Write;

    /// <summary>Counter, epoch, and the revision and time of the horizon; null: no fence kept the change out.</summary>
    [Id(1)] public long[]? Fenced;
}

[RegisterConverter]
internal sealed class WriteConverter : IConverter<OwnedWrite, WriteSurrogate>
{
    public OwnedWrite ConvertFromSurrogate(in WriteSurrogate surrogate) => new(
        surrogate.Fenced is [var counter, var epoch, var revision, var time]
            ? new FenceReport(counter, epoch, new(revision, new(time))).ToResult()
            : surrogate.Write.ToResult());

    public WriteSurrogate ConvertToSurrogate(in OwnedWrite value)
    {
        // The grain awaits the result for every other node. Only an earlier process of its own node gets none.
#pragma warning disable RS0030 // The task has completed.
        var result = value.Result.IsCompletedSuccessfully ? value.Result.Result : new WriteResult.Unknown("No answer.");
#pragma warning restore RS0030
        return new()
        {
            Write = KeyWrite.From(result),
            Fenced = result is WriteResult.NotApplied { Fenced: var (counter, epoch, horizon) }
                ? [counter, epoch, horizon.Revision, horizon.Time.Milliseconds]
                : null,
        };
    }
}

/// <summary>A change in serialized form, for the case that the grain has moved to another silo.</summary>
[GenerateSerializer, Alias("OrleansKv.OwnedChange")]
internal struct ChangeSurrogate
{
    [Id(0)] public KeyChange Change;

    /// <summary>Without it, a repeat whose id the entry has dropped would be applied again (rule R60).</summary>
    [Id(1)] public long SentAfter;

    /// <summary>Counter, epoch and mark; null: no fence. Without it, a late attempt could be applied (R68).</summary>
    [Id(2)] public long[]? Fence;

    [Id(3)] public bool IsClosing;
}

[RegisterConverter]
internal sealed class ChangeConverter : IConverter<Change, ChangeSurrogate>
{
    public Change ConvertFromSurrogate(in ChangeSurrogate surrogate) => surrogate.Change.ToChange() with
    {
        FirstSentAfter = new(surrogate.SentAfter),
        Fence = surrogate.Fence is [var counter, var epoch, var mark]
            ? new(counter, epoch, new(mark)) { IsClosing = surrogate.IsClosing }
            : null,
    };

    public ChangeSurrogate ConvertToSurrogate(in Change value) => new()
    {
        Change = KeyChange.From(value),
        SentAfter = value.FirstSentAfter.Milliseconds,
        Fence = value.Fence is { } fence ? [fence.Counter, fence.Epoch, fence.Mark.Milliseconds] : null,
        IsClosing = value.Fence?.IsClosing is true,
    };
}
