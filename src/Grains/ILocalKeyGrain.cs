using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Reads;

namespace OrleansKv.Grains;

/// <summary>
/// The interface through which a node calls a key grain in its own silo. The calls are one-way: results return through
/// the argument objects.
/// </summary>
[Alias("OrleansKv.LocalKey")]
internal interface ILocalKeyGrain : IGrainWithStringKey
{
    /// <inheritdoc cref="ActiveKey.Propose"/>
    [Alias("Propose")]
    void Propose(Local<ProposerCall> proposal);

    /// <inheritdoc cref="ActiveKey.Read"/>
    [Alias("Read")]
    void Read(Local<IGrainRead> read);

    [Alias("Activate")]
    void Activate();
}

/// <summary>An argument that Orleans passes within a silo without copying it. In any other silo it is null.</summary>
[GenerateSerializer, Immutable, Alias("OrleansKv.Local`1")]
internal readonly struct Local<T>(T value) where T : class
{
    [NonSerialized] public readonly T? Value = value;
}
