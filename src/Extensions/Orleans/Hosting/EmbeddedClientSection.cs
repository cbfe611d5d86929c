using System.Globalization;
using Microsoft.Extensions.Configuration;
using Orleans.Providers;
using OrleansKv.Client;
using OrleansKv.Providers;

[assembly: RegisterProvider(EmbeddedClientSection.Type, "Clustering", "Client", typeof(EmbeddedClientSection))]

namespace OrleansKv.Providers;

/// <summary>
/// Lets an Orleans client use the section "Orleans:Clustering" of silos with an embedded store, without their package.
/// The options that only concern a replica are left to the silos.
/// </summary>
internal sealed class EmbeddedClientSection : IProviderBuilder<IClientBuilder>
{
    /// <summary>The "ProviderType" that selects the embedded store in Orleans' configuration.</summary>
    public const string Type = "OrleansKvEmbedded";

    /// <summary>
    /// Reads a list of nodes, given as an array or as a string with commas. Empty entries are kept, because a node's
    /// position is its name.
    /// </summary>
    public static IEnumerable<string> Entries(IConfigurationSection list) =>
        Setting.ReadList(list, isPositional: true)?.Value.Split(',') ?? [];

    /// <summary>Builds the HTTP client options for a process that has no replica.</summary>
    /// <param name="addresses">The addresses of the HTTP API, as "host:port".</param>
    public static OrleansKvHttpOptions ClientOf(
        IEnumerable<string> addresses, string? certificateFolder, string? token, string? tokenFile)
    {
        var options = new OrleansKvHttpOptions
        {
            Token = token,
            TokenFile = tokenFile,
            CaFile = certificateFolder is null ? null : Path.Combine(certificateFolder, "ca.crt"),
        };
        foreach (var address in addresses)
            options.Nodes.Add(certificateFolder is null ? address : $"https://{address}");
        return options;
    }

    /// <summary>
    /// Computes a node's HTTP port. All nodes have the same offset between replica port and HTTP port.
    /// </summary>
    public static int HttpPortOf(int replicaPort, int firstReplicaPort, int firstHttpPort) =>
        firstHttpPort + replicaPort - firstReplicaPort;

    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.UseOrleansKvClustering(options => options.Http = Read(configurationSection));

    private static OrleansKvHttpOptions Read(IConfigurationSection section)
    {
        var httpPort = section.GetValue<int?>("HttpPort")
            ?? throw Invalid("An Orleans client needs HttpPort, here and in the silos.");
        var nodes = Entries(section.GetSection("Nodes")).Where(entry => entry is not "").Select(Split).ToArray();
        if (nodes.Length == 0) throw Invalid("Nodes is missing: give it the same entries as in the silos.");
        return ClientOf(
            nodes.Select(node => $"{node.Host}:{HttpPortOf(node.Port, nodes[0].Port, httpPort)}"),
            Text("CertificateFolder"), Text("Token"), Text("TokenFile"));

        string? Text(string option) => section[option] is { Length: > 0 } text ? text : null;

        (string Host, int Port) Split(string entry) => entry.LastIndexOf(':') is > 0 and var colon
            && ushort.TryParse(entry.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port)
                ? (entry[..colon], port)
                : throw Invalid($"Nodes has '{entry}': write each as host:port, such as app-0:4100.");

        OrleansConfigurationException Invalid(string problem) => new($"{section.Path} is not valid. {problem}");
    }
}
