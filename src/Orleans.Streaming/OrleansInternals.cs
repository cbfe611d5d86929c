using System.Collections;
using System.Reflection;
using Orleans.Streams;

namespace OrleansKv.Streaming;

/// <summary>
/// The internal parts of Orleans' streams that this provider uses by name. Orleans may change them in any version, so
/// a silo checks them at its start.
/// </summary>
internal sealed class OrleansInternals : IConfigurationValidator
{
    private const BindingFlags Any = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
    private const string Interface = "IStreamConsumerExtension";
    private const string Class = "StreamConsumerExtension";
    private const string ObserversField = "allStreamObservers";

    /// <summary>
    /// The required members, each with its expected parameter types, or its type if it is a field or property.
    /// </summary>
    private static readonly (string Type, string Member, string Shape)[] Needed =
    [
        (Interface, "GetSequenceToken", "GuidId, CancellationToken"),
        (Interface, "DeliverBatch",
            "GuidId, QualifiedStreamId, IBatchContainer, StreamHandshakeToken, CancellationToken"),
        (Interface, "ErrorInStream", "GuidId, Exception, CancellationToken"),
        (Class, ObserversField, "ConcurrentDictionary`2"),
        ("IPubSubRendezvousGrain", "RegisterProducer",
            "QualifiedStreamId, GrainId, MembershipVersion, CancellationToken"),
        ("IPubSubRendezvousGrain", "UnregisterProducer", "QualifiedStreamId, GrainId, CancellationToken"),
        ("DeliveryToken", "Token", "StreamSequenceToken"),
        ("StartPositionToken", "StartPosition", "StreamSubscriptionStartPosition"),
    ];

    private static readonly Assembly Streaming = typeof(IStreamProvider).Assembly;
    private static readonly FieldInfo? Observers = Find(Class)?.GetField(ObserversField, Any);

    // Orleans' internal IStreamConsumerExtension. This and the methods below are null only if the startup check fails,
    // and are then never used.
    public static Type Extension { get; } = Find(Interface)!;

    public static MethodInfo Handshake { get; } = Method("GetSequenceToken");

    public static MethodInfo Deliver { get; } = Method("DeliverBatch");

    public static MethodInfo Error { get; } = Method("ErrorInStream");

    /// <summary>
    /// Whether a grain activation has an observer for the subscription, from subscribing or resuming.
    /// </summary>
    /// <param name="extension">The target of a call of <see cref="Deliver"/>.</param>
    public static bool HasObserver(object extension, GuidId subscription) =>
        ((IDictionary)Observers!.GetValue(extension)!).Contains(subscription);

    /// <param name="find">Returns the type of a name, or null.</param>
    /// <exception cref="OrleansConfigurationException">Something is missing or has changed.</exception>
    public static void Check(Func<string, Type?> find)
    {
        foreach (var (type, member, shape) in Needed)
            if (find(type)?.GetMember(member, Any).Select(ShapeOf).ToArray() is not [var found] || found != shape)
                throw new OrleansConfigurationException(
                    $"OrleansKv's streams do not work with Orleans {Version}, whose internal {type}.{member} is "
                    + "missing or has changed. Upgrade the OrleansKv packages, or use Orleans 10.4.2.");
    }

    public static Type? Find(string name) => Streaming.GetType($"Orleans.Streams.{name}");

    public void ValidateConfiguration() => Check(Find);

    private static string? Version => Streaming.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
        ?.InformationalVersion.Split(' ', '+')[0].TrimEnd('.');

    private static MethodInfo Method(string name) =>
        Find(Interface)?.GetMethods().FirstOrDefault(method => method.Name == name)!;

    private static string? ShapeOf(MemberInfo member) => member switch
    {
        MethodInfo method => string.Join(", ", method.GetParameters().Select(each => each.ParameterType.Name)),
        FieldInfo field => field.FieldType.Name,
        PropertyInfo property => property.PropertyType.Name,
        _ => null,
    };
}
