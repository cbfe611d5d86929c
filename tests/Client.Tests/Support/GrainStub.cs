using System.Reflection;
using Orleans;
using Orleans.Runtime;

namespace OrleansKv.Client.Tests.Support;

/// <summary>A <see cref="Stub"/> of a grain that <c>AsReference</c> can cast to a second interface.</summary>
public class GrainStub : DispatchProxy, IGrainBase
{
    private Func<string, object> _answer = method => throw new NotSupportedException(method);
    private object? _second;

    /// <summary>Orleans asks the context for the grain's reference, and lets the reference's runtime cast it.</summary>
    public IGrainContext GrainContext =>
        Stub.Of<IGrainContext>(_ => new Reference(Stub.Of<IGrainReferenceRuntime>(_ => _second!)));

    public static T Of<T, TSecond>(Func<string, object> answer) where T : class where TSecond : class =>
        Of<T>(answer, Stub.Of<TSecond>(answer));

    /// <param name="second">The result of a cast to another interface.</param>
    public static T Of<T>(Func<string, object> answer, object second) where T : class
    {
        var proxy = Create<T, GrainStub>();
        var stub = (GrainStub)(object)proxy;
        (stub._answer, stub._second) = (answer, second);
        return proxy;
    }

    protected override object Invoke(MethodInfo? targetMethod, object?[]? args) => _answer(targetMethod!.Name);

    private sealed class Reference(IGrainReferenceRuntime runtime)
        : GrainReference(new(default, default, 0, runtime, default, null!, null!, null!), default);
}
