using System.Reflection;
using Xunit.Sdk;

namespace OrleansKv.TestKit;

/// <summary>A case of a theory that varies its other cases: only with `./test.sh --long`.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
public sealed class LongDataAttribute : DataAttribute
{
    private readonly object[] _arguments;

    public LongDataAttribute(params object[] arguments) => (_arguments, Skip) = (arguments, Effort.Skip);

    public override IEnumerable<object[]> GetData(MethodInfo testMethod) => [_arguments];
}
