namespace OrleansKv.Faults;

/// <summary>For tests that must not share the processors: they run after all others, one at a time.</summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class ExclusiveCollection
{
    public const string Name = "the whole machine";
}
