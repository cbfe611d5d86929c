using System.Reflection;

namespace OrleansKv.Providers.States;

/// <summary>
/// The state types of Orleans that the storage recognizes by name, so that applications need not have their packages.
/// A silo checks the names at its start: after a rename, journals and subscriptions would silently lose their
/// protection against writes that take effect late.
/// </summary>
internal sealed class OrleansStates : IConfigurationValidator
{
    private const string EventSourcing = "Orleans.EventSourcing";
    private const string Streaming = "Orleans.Streaming";
    private const string LogState = "Orleans.EventSourcing.LogStorage.LogStateWithMetaData`1";
    private const string SnapshotState = "Orleans.EventSourcing.StateStorage.GrainStateWithMetaData`1";
    private const string PubSubState = "Orleans.Streams.PubSubGrainState";

    private static readonly (string Assembly, string Type)[] Needed =
        [(EventSourcing, LogState), (EventSourcing, SnapshotState), (Streaming, PubSubState)];

    public static bool IsJournal(Type state) =>
        state.IsGenericType && state.GetGenericTypeDefinition().FullName is LogState or SnapshotState;

    /// <summary>
    /// Whether a type holds the subscriptions of a stream. Their grain skips a change that its state already shows, so
    /// no conflict would reveal a failed write that lands later.
    /// </summary>
    public static bool IsPubSub(Type state) => state.FullName == PubSubState;

    /// <summary>Checks the types of those Orleans packages that the application uses.</summary>
    /// <param name="find">Returns the type of a name in an assembly, or null.</param>
    /// <exception cref="OrleansConfigurationException">A type is missing or has changed.</exception>
    public static void Check(IEnumerable<Assembly> loaded, Func<Assembly, string, Type?> find)
    {
        foreach (var assembly in loaded)
            foreach (var (_, name) in Needed.Where(needed => needed.Assembly == assembly.GetName().Name))
                if (find(assembly, name) is not { } type || (name != PubSubState && !JournalWrites.CanMark(type)))
                    throw new OrleansConfigurationException(
                        $"OrleansKv's grain storage does not work with this version of {assembly.GetName().Name}, "
                        + $"whose {name} is missing or has changed. Upgrade the OrleansKv packages, or use Orleans "
                        + "10.4.2.");
    }

    // Orleans has loaded all of its packages that the application refers to, in order to find their serializers.
    public void ValidateConfiguration() =>
        Check(AppDomain.CurrentDomain.GetAssemblies(), (assembly, name) => assembly.GetType(name));
}
