using System.Reflection;

namespace OrleansKv.Client.Tests.Support;

/// <summary>Implements an interface by one function, which gets the name of each method that is called.</summary>
public class Stub : DispatchProxy
{
    private Func<string, object> _answer = method => throw new NotSupportedException(method);

    public static T Of<T>(Func<string, object> answer) where T : class
    {
        var proxy = Create<T, Stub>();
        ((Stub)(object)proxy)._answer = answer;
        return proxy;
    }

    protected override object Invoke(MethodInfo? targetMethod, object?[]? args) => _answer(targetMethod!.Name);
}
