namespace OrleansKv.Grains;

/// <summary>An answer whose values count toward its node's memory budget until Orleans has serialized it.</summary>
internal interface IBudgetedAnswer
{
    /// <summary>The total size of the values, in bytes.</summary>
    long ValueBytes { get; }

    void Attach(AnswerEnd end);
}

/// <summary>The last field of a large response. Empty on the wire; serializing it releases the memory.</summary>
[Immutable]
internal sealed class AnswerEnd
{
    public IDisposable? Memory { get; init; }
}

[GenerateSerializer, Immutable, Alias("OrleansKv.AnswerEnd")]
internal readonly struct AnswerEndSurrogate;

[RegisterConverter]
internal sealed class AnswerEndConverter : IConverter<AnswerEnd, AnswerEndSurrogate>
{
    public AnswerEnd ConvertFromSurrogate(in AnswerEndSurrogate surrogate) => new();

    public AnswerEndSurrogate ConvertToSurrogate(in AnswerEnd value)
    {
        value.Memory?.Dispose();
        return default;
    }
}
