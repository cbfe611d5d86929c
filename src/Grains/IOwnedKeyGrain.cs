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
    Task<OwnedWrite> ProposeAsync([Immutable] Change change, long deadline, int node, Guid cluster);

    /// <summary><see cref="ProposeAsync"/> as programs below <see cref="FeatureLevel.OwnedWrites"/> know it.</summary>
    [AlwaysInterleave]
    [Alias("Change")]
    Task<KeyWrite> ChangeAsync([Immutable] Change change, long deadline, int node, Guid cluster);

    /// <inheritdoc cref="ProposeAsync"/>
    [AlwaysInterleave]
    [Alias("Read")]
    Task<KeyRead> ReadAsync(long deadline, int node, Guid cluster);
}

/// <summary>A result that Orleans passes to a caller in the same silo without copying it.</summary>
[Immutable]
internal readonly record struct OwnedWrite(WriteResult Result);

/// <summary>A result in serialized form, for the case that the grain has moved to another silo.</summary>
[GenerateSerializer, Alias("OrleansKv.OwnedWrite")]
internal struct WriteSurrogate
{
    [Id(0)] public KeyWrite Write;
}

[RegisterConverter]
internal sealed class WriteConverter : IConverter<OwnedWrite, WriteSurrogate>
{
    public OwnedWrite ConvertFromSurrogate(in WriteSurrogate surrogate) => new(surrogate.Write.ToResult());

    public WriteSurrogate ConvertToSurrogate(in OwnedWrite value) => new() { Write = KeyWrite.From(value.Result) };
}

/// <summary>A change in serialized form, for the case that the grain has moved to another silo.</summary>
[GenerateSerializer, Alias("OrleansKv.OwnedChange")]
internal struct ChangeSurrogate
{
    [Id(0)] public KeyChange Change;

    /// <summary>Without it, a repeat whose id the entry has dropped would be applied again (rule R60).</summary>
    [Id(1)] public long SentAfter;
}

[RegisterConverter]
internal sealed class ChangeConverter : IConverter<Change, ChangeSurrogate>
{
    public Change ConvertFromSurrogate(in ChangeSurrogate surrogate) =>
        surrogate.Change.ToChange() with { SentAfter = surrogate.SentAfter };

    public ChangeSurrogate ConvertToSurrogate(in Change value) =>
        new() { Change = KeyChange.From(value), SentAfter = value.SentAfter };
}
