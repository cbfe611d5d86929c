using System.Collections;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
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
    private const string Agent = "PersistentStreamPullingAgent";
    private const string Producer = "IStreamProducerExtension";
    private const string PubSubField = "pubSub";
    private const string Table = "ImplicitStreamSubscriberTable";
    private const string Runtime = "IStreamProviderRuntime";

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
        (Agent, PubSubField, "IStreamPubSub"),
        (Producer, "AddSubscriber", "GuidId, QualifiedStreamId, GrainId, String, CancellationToken"),
        (Table, ".ctor", "GrainBindingsResolver, IEnumerable`1, IServiceProvider"),
        (Runtime, "PubSub", "StreamPubSubType"),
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

    /// <summary>
    /// Creates a second instance of Orleans' pub-sub, which finds implicit subscribers in the given manifest. The
    /// silo's own instance is left alone, because other stream providers share it.
    /// </summary>
    public static object NewPubSub(IClusterManifestProvider manifest, StreamPubSubType type, IServiceProvider services)
    {
        var table = ActivatorUtilities.CreateInstance(services, Find(Table)!, new GrainBindingsResolver(manifest));
        var contract = Find(Runtime)!;
        var implementation = services.GetRequiredService(contract).GetType();
        var runtime = ActivatorUtilities.CreateInstance(services, implementation, table);
        return contract.GetMethod("PubSub")!.Invoke(runtime, [type])!;
    }

    /// <summary>Makes a pulling agent look up subscribers in the result of <see cref="NewPubSub"/>.</summary>
    public static void SetPubSub(IGrainContext agent, object pubSub) =>
        Find(Agent)!.GetField(PubSubField, Any)!.SetValue(agent, pubSub);

    /// <summary>Adds a subscriber to a pulling agent, which ignores it unless it has looked up the stream.</summary>
    public static Task AddSubscriberAsync(IGrainContext agent, PubSubSubscriptionState added) =>
        (Task)Find(Producer)!.GetMethod("AddSubscriber")!
            .Invoke(agent, [added.SubscriptionId, added.Stream, added.Consumer, null, CancellationToken.None])!;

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
        MethodBase method => string.Join(", ", method.GetParameters().Select(each => each.ParameterType.Name)),
        FieldInfo field => field.FieldType.Name,
        PropertyInfo property => property.PropertyType.Name,
        _ => null,
    };
}
