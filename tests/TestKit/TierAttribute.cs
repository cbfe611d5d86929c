using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace OrleansKv.TestKit;

/// <summary>
/// Gives a test, a class or an assembly the trait "Tier". A test without it is in the first tier, and one with several
/// is in the highest. See docs/internals/testing.md.
/// </summary>
[TraitDiscoverer(TierDiscoverer.Name, TierDiscoverer.Assembly)]
[AttributeUsage(AttributeTargets.Method | AttributeTargets.Class | AttributeTargets.Assembly)]
public sealed class TierAttribute(int tier) : Attribute, ITraitAttribute
{
    public int Tier => tier;
}

/// <summary>A kind of test that is never in the first tier, such as one that needs another program.</summary>
[TraitDiscoverer(TierDiscoverer.Name, TierDiscoverer.Assembly)]
public abstract class TierFactAttribute(int tier) : FactAttribute, ITraitAttribute
{
    public int Tier => tier;
}

/// <summary>A test that takes minutes, or much of the machine. A filter by name alone does not start it.</summary>
public sealed class LongFactAttribute : TierFactAttribute
{
    public LongFactAttribute() : base(3) => Skip = Effort.Skip;
}

/// <summary>A case of a theory that exists only in a long run: a single case cannot have a trait.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
public sealed class LongDataAttribute(params object[] arguments) : DataAttribute
{
    public override IEnumerable<object[]> GetData(MethodInfo testMethod) => Effort.IsLong ? [arguments] : [];
}

public sealed class TierDiscoverer : ITraitDiscoverer
{
    internal const string Assembly = "OrleansKv.TestKit";
    internal const string Name = $"{Assembly}.{nameof(TierDiscoverer)}";

    public IEnumerable<KeyValuePair<string, string>> GetTraits(IAttributeInfo traitAttribute) =>
        [new("Tier", $"{traitAttribute.GetNamedArgument<int>(nameof(TierAttribute.Tier))}")];
}
