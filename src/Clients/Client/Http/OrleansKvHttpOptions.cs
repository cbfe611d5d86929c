using System.ComponentModel.DataAnnotations;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using Microsoft.Extensions.Options;

namespace OrleansKv.Client;

/// <summary>The addresses of the nodes, and how long to retry.</summary>
public sealed class OrleansKvHttpOptions
{
    private JsonSerializerOptions? _json;
    private bool? _learnNodes;

    /// <summary>
    /// The cluster's nodes, or a load balancer in front of them, as "host:port" or a URL. One is enough if it responds
    /// when the program starts. The client picks one at random, uses it while it responds, and then fails over to the
    /// next.
    /// </summary>
    [NodeAddresses]
    public IList<string> Nodes { get; } = [];

    /// <summary>
    /// Whether the client asks the cluster for its nodes every two seconds, and also uses those that it can reach.
    /// False: it talks to <see cref="Nodes"/> only. Default: true, unless <see cref="CreateHandler"/> is set, because
    /// the client cannot tell which hosts such a handler trusts.
    /// </summary>
    public bool LearnNodes
    {
        get => _learnNodes ?? CreateHandler is null;
        set => _learnNodes = value;
    }

    /// <summary>
    /// Whether a change is sent to the node that owns its key, which saves a hop, and transactions are spread over the
    /// owners of their keys. It needs <see cref="LearnNodes"/>. Default: true.
    /// </summary>
    public bool PreferOwner { get; set; } = true;

    /// <summary>
    /// The application whose keys this client uses; null: the ordinary keys. The keys of an application have at most
    /// 900 bytes, other clients do not see them, and no clear deletes them.
    /// </summary>
    [ApplicationName]
    public string? Application { get; set; }

    /// <summary>How long one attempt and one operation may take, and what is retried.</summary>
    [ValidateObjectMembers(typeof(RetryPolicyValidator))]
    public RetryPolicy Retry { get; set; } = new();

    /// <summary>
    /// The serializer options for typed calls without a JsonTypeInfo. Default: the framework's web defaults, to which
    /// converters can be added. A trimmed program must set options with a JsonSerializerContext as resolver.
    /// </summary>
    public JsonSerializerOptions Json
    {
        get => _json ??= WebDefaults();
        set => _json = value;
    }

    /// <summary>
    /// The time without any event or heartbeat after which a watch resumes at another node; 1 s to 1 h. Default 30 s.
    /// </summary>
    [OptionRange(1, 3600, "seconds")]
    public TimeSpan WatchSilence { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// A file with the certificates of the cluster's CA (ca.crt), for nodes with TLS. Null: the CAs that the operating
    /// system trusts. Read again for each new connection. Cannot be combined with <see cref="CreateHandler"/>.
    /// </summary>
    [UsedCaFile]
    public string? CaFile { get; set; }

    /// <summary>
    /// The access token for nodes that require one. Keep it out of source code, for example in a configuration secret.
    /// It is sent over TLS only, so all nodes need an https URL.
    /// </summary>
    [TokenOverTls]
    public string? Token { get; set; }

    /// <summary>
    /// A file with the token, in place of <see cref="Token"/>. The client notices within a second that the file has
    /// changed, so the token can be rotated without a restart.
    /// </summary>
    [TokenOverTls]
    public string? TokenFile { get; set; }

    /// <summary>
    /// Creates the handler that sends the requests, for example with a proxy, certificates or an
    /// IHttpMessageHandlerFactory; called once. The handler must not retry. Default: a SocketsHttpHandler without
    /// proxy, cookies and redirects.
    /// </summary>
    public Func<HttpMessageHandler>? CreateHandler { get; set; }

    /// <summary>
    /// Credentials that replace the CA file and token options. Set by kv, which may also have a certificate.
    /// </summary>
    internal Access? Access { get; init; }

    /// <summary>A cluster status that kv saved earlier. Its nodes are tried if no configured address answers.</summary>
    internal ClusterStatus? Recalled { get; init; }

    /// <summary>The longer deadline for a busy store. Set by the Orleans providers.</summary>
    internal Retrying.BusyDeadline? WhileBusy { get; set; }

    /// <summary>Whether <see cref="Nodes"/> came from a connection string that was registered in code.</summary>
    private bool HasConnectionString { get; set; }

    /// <summary>Applies a connection string, whose addresses replace those of any earlier registration.</summary>
    /// <param name="path">What error messages call the string.</param>
    /// <exception cref="InvalidOperationException">The string is malformed.</exception>
    internal void Connect(string connectionString, string path)
    {
        var settings = ConnectionSettings.Parse(connectionString, path);
        HasConnectionString |= settings.Addresses.Length > 0;
        Apply(settings);
    }

    /// <summary>
    /// Applies connection settings. Their addresses are added to those that the code has set, but are never mixed with
    /// those of a registered connection string, which may name another cluster.
    /// </summary>
    internal void Apply(ConnectionSettings settings)
    {
        if (HasConnectionString && settings.Addresses.Length > 0) Nodes.Clear();
        foreach (var node in settings.Addresses) Nodes.Add(node);
        Token = settings[ConnectionSettings.Token] ?? Token;
        TokenFile = settings[ConnectionSettings.TokenFile] ?? TokenFile;
        CaFile = settings[ConnectionSettings.CaFile] ?? CaFile;
        _learnNodes = settings.Flag(ConnectionSettings.LearnNodes) ?? _learnNodes;
        PreferOwner = settings.Flag(ConnectionSettings.PreferOwner) ?? PreferOwner;
    }

    // Without reflection, these options resolve no type, and the first typed call says so.
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "Fails with a message, as it says.")]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "Fails with a message, as it says.")]
    private static JsonSerializerOptions WebDefaults() => new(JsonSerializerOptions.Web); // a copy can be changed
}

/// <summary>Checks the options; its code is generated from the attributes.</summary>
[OptionsValidator]
internal sealed partial class OrleansKvHttpOptionsValidator : IValidateOptions<OrleansKvHttpOptions>;

/// <summary>Validates that a list has at least one node address, and that all are well formed and distinct.</summary>
internal sealed class NodeAddressesAttribute : ValidationAttribute
{
    protected override ValidationResult? IsValid(object? value, ValidationContext validationContext)
    {
        var nodes = (IList<string>)value!;
        var problem = nodes.Count == 0 ? "is empty"
            : nodes.FirstOrDefault(n => Server.FromAddress(n) is null) is { } wrong
                ? $"has '{Server.Masked(wrong)}'"
            : nodes.GroupBy(Server.FromAddress).FirstOrDefault(same => same.Count() > 1) is { } twice
                ? $"contains {twice.Key} twice"
            : null;
        return problem is null ? null : new(
            $"{validationContext.DisplayName} {problem}: name at least one node, each once, as host:port or as a "
            + "URL without a path.");
    }
}

/// <summary>Validates that a value is null or a valid application name.</summary>
internal sealed class ApplicationNameAttribute : ValidationAttribute
{
    protected override ValidationResult? IsValid(object? value, ValidationContext validationContext) =>
        value is string name && !Applications.IsName(name)
            ? new($"{validationContext.DisplayName} is '{name}'. {Applications.NameRule}")
            : null;
}

/// <summary>Validates that the client would use its CA file.</summary>
internal sealed class UsedCaFileAttribute : ValidationAttribute
{
    protected override ValidationResult? IsValid(object? value, ValidationContext validationContext)
    {
        if (value is null) return null;
        var name = validationContext.DisplayName;
        var options = (OrleansKvHttpOptions)validationContext.ObjectInstance;
        if (options.CreateHandler is not null)
            return new($"{name} has no effect with CreateHandler: remove it, and let your handler trust the CA.");
        return options.Nodes.Count > 0 && options.Nodes.All(n => Server.FromAddress(n) is { IsEncrypted: false })
            ? new($"{name} has no effect without TLS: write https:// before the addresses of the nodes, or remove it.")
            : null;
    }
}

/// <summary>
/// Validates the Token and TokenFile options: only one may be set, a token must be valid in a header, and all nodes
/// must use TLS.
/// </summary>
internal sealed class TokenOverTlsAttribute : ValidationAttribute
{
    protected override ValidationResult? IsValid(object? value, ValidationContext validationContext)
    {
        if (value is not string token) return null;
        var name = validationContext.DisplayName;
        var options = (OrleansKvHttpOptions)validationContext.ObjectInstance;
        if (validationContext.MemberName == nameof(options.TokenFile))
        {
            if (options.Token is not null) return new($"{name} and Token are both set: remove one.");
            if (token.Length == 0) return new($"{name} is empty: name a file, or remove it.");
        }
        else if (!TokenFile.IsToken(token))
        {
            return new($"{name} is not a token: it must be printable ASCII without spaces or line breaks.");
        }
        return options.Nodes.FirstOrDefault(n => Server.FromAddress(n) is { IsEncrypted: false }) is { } open
            ? new($"{name} is sent over TLS only: write https:// before '{Server.Masked(open)}'.")
            : null;
    }
}
