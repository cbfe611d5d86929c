namespace OrleansKv.TestKit;

/// <summary>A test that takes minutes, or much of the machine: only with `./test.sh --long`.</summary>
public sealed class LongFactAttribute : FactAttribute
{
    public LongFactAttribute() => Skip = Effort.Skip;
}
