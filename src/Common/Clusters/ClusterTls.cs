using System.ComponentModel;

namespace OrleansKv;

/// <summary>
/// The object "tls" of the cluster file. With it, every port speaks TLS, nodes and Orleans clients need a certificate
/// of the cluster's CA, and HTTP clients need a token.
/// </summary>
/// <param name="Cluster">The name of the cluster in its certificates.</param>
/// <param name="Folder">
/// The folder with the certificates, relative to the cluster file; without one, to the working folder.
/// </param>
/// <param name="FirstToken">
/// The admin token that a new cluster creates automatically. If null, run 'kv token bootstrap' on the machine of a node
/// to create one.
/// </param>
internal sealed record ClusterTls(
    [property: Description("letters, digits, hyphens")] string? Cluster = null,
    [property: Description("a folder")] string Folder = "certs",
    [property: Description("32 printable characters or more"), PasswordPropertyText(true)] string? FirstToken = null)
{
    /// <summary>The absolute path of the folder with the certificates.</summary>
    /// <param name="clusterFile">Null: there is none.</param>
    public string FolderBeside(string? clusterFile) =>
        Path.Combine(Path.GetDirectoryName(Path.GetFullPath(clusterFile ?? "cluster.json"))!, Folder);
}
