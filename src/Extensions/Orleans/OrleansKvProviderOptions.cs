using Orleans.Storage;
using OrleansKv.Client;

namespace Orleans.Configuration;

/// <summary>
/// How a provider reaches the store: by <see cref="GetClient"/> if that is set, else by <see cref="Http"/> if that has
/// nodes, else with the options that the program gave to AddOrleansKvHttp.
/// </summary>
/// <remarks>
/// The provider keeps its data in the key range of one application, which is named after the service id.
/// </remarks>
public abstract class OrleansKvProviderOptions
{
    private protected OrleansKvProviderOptions()
    {
    }

    /// <summary>
    /// The nodes of the store, preferably all, as "host:port" or a URL. A shortcut for the Nodes of <see cref="Http"/>.
    /// </summary>
    public IList<string> Nodes => Http.Nodes;

    /// <summary>The options of the provider's own client: nodes, TLS, token and retries.</summary>
    public OrleansKvHttpOptions Http { get; internal set; } = new();

    /// <summary>
    /// Supplies the client, given the program's services and the name of the application. The client must use the key
    /// range of that application. Called when the provider first needs it; the provider does not dispose it.
    /// </summary>
    public Func<IServiceProvider, string, IKeyValueClient>? GetClient { get; set; }
}

/// <summary>Options of the membership table, and of the gateway list of Orleans clients.</summary>
public sealed class OrleansKvClusteringOptions : OrleansKvProviderOptions;

/// <summary>Options of the reminder table.</summary>
public sealed class OrleansKvReminderOptions : OrleansKvProviderOptions;

/// <summary>Options of a grain directory. They are named options, with the directory's name.</summary>
public sealed class OrleansKvDirectoryOptions : OrleansKvProviderOptions
{
    /// <summary>
    /// How long after the last reuse of a dead silo's directory entry the remaining ones are deleted.
    /// </summary>
    internal TimeSpan SweepDelay { get; set; } = TimeSpan.FromSeconds(20);
}

/// <summary>Options of a grain storage provider. They are named options, with the provider's name.</summary>
public sealed class OrleansKvStorageOptions : OrleansKvProviderOptions, IStorageProviderSerializerOptions
{
    /// <summary>
    /// The serializer for states. Default: the one registered under the provider's name, or else the silo's.
    /// </summary>
    public IGrainStorageSerializer GrainStorageSerializer { get; set; } = null!;

    /// <summary>
    /// A state is deleted this long after its last write; 1 ms to 100 years. Null, the default: never. A grain that is
    /// still active then gets an InconsistentStateException from its next write.
    /// </summary>
    public TimeSpan? TimeToLive { get; set; }

    /// <summary>
    /// The name of the grain storage that the application is migrating from. A state that is absent here is copied
    /// from there when it is first read, and never again. That storage is only read. Null, the default: none.
    /// </summary>
    public string? FormerStorage { get; set; }

    /// <summary>
    /// Gives this storage separate keys, so that a grain can use the same state name here and in another storage. Use 1
    /// to 63 ASCII letters, digits, hyphens, underscores and dots. With null, the default, all storages share their
    /// keys. After a change of this option, states that were stored earlier are not found.
    /// </summary>
    public string? KeySpace { get; set; }
}

/// <summary>
/// Options of a transactional state storage provider. They are named options, with the provider's name.
/// </summary>
public sealed class OrleansKvTransactionalStateOptions : OrleansKvProviderOptions, IStorageProviderSerializerOptions
{
    /// <inheritdoc cref="OrleansKvStorageOptions.GrainStorageSerializer"/>
    public IGrainStorageSerializer GrainStorageSerializer { get; set; } = null!;

    /// <inheritdoc cref="OrleansKvStorageOptions.FormerStorage"/>
    public string? FormerStorage { get; set; }

    /// <inheritdoc cref="OrleansKvStorageOptions.KeySpace"/>
    public string? KeySpace { get; set; }
}
