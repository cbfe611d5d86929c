using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv.Cli.Clusters;

/// <summary>
/// Finds what a command shows to nodes with TLS. A secret is never an argument: every user of a machine sees the
/// arguments of its processes.
/// </summary>
internal static class Credentials
{
    /// <param name="certificates">The folder with the certificates of the home's cluster; null if it has none.</param>
    /// <param name="nodes">The nodes in the cluster file: the certificate of a removed node has no rights.</param>
    /// <exception cref="CliException">A file that the user named cannot be used.</exception>
    public static Access Find(
        Func<string, string?> environment, string? certificates, string? caFile, string? tokenFile,
        IEnumerable<string>? nodes = null)
    {
        var ca = CaFile(environment, caFile) ?? (certificates is null ? null : Existing(certificates, "ca.crt"));
        var token = Token(environment, tokenFile);
        return new(ca, token, token is null && certificates is not null ? OfNode(certificates, nodes ?? []) : null);
    }

    /// <summary>Finds the credentials for the servers of a context.</summary>
    /// <exception cref="CliException">A file that the user named cannot be used.</exception>
    public static Access FindFor(
        Func<string, string?> environment, Context context, string? caFile, string? tokenFile) => new(
        CaFile(environment, caFile) ?? context.Ca,
        Token(environment, tokenFile) ?? (context.TokenFile is { } file ? Read(file) : null));

    private static string? CaFile(Func<string, string?> environment, string? given) =>
        given ?? Named(environment, "KV_CA");

    private static string? Token(Func<string, string?> environment, string? given) =>
        (given ?? Named(environment, "KV_TOKEN_FILE")) is { } file
            ? Read(file)
            : Named(environment, "KV_TOKEN")?.Trim();

    private static string? Named(Func<string, string?> environment, string name) =>
        environment(name) is { Length: > 0 } value ? value : null;

    /// <summary>Anyone who can read the key of a node may do everything, and needs no token on its machine.</summary>
    private static X509Certificate2? OfNode(string folder, IEnumerable<string> listed)
    {
        var all = Enumerable.Range('A', NodeId.Last).Select(letter => $"{(char)letter}");
        foreach (var node in listed.Select(name => name.ToUpperInvariant()).Union(all))
            try
            {
                if (Existing(folder, $"{node}.key") is { } key)
                    return CertificateSet.WithKey(
                        X509Certificate2.CreateFromPemFile(Path.Combine(folder, $"{node}.crt"), key));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
            {
                // Another user's: this one needs a token.
            }
        return null;
    }

    private static string? Existing(string folder, string file) =>
        Path.Combine(folder, file) is var path && File.Exists(path) ? path : null;

    private static string Read(string file)
    {
        try
        {
            return File.ReadAllText(file).Trim() is { Length: > 0 } token
                ? token
                : throw CliException.Usage($"The token file {file} is empty.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw CliException.Usage($"The token file cannot be read: {e.Message}");
        }
    }
}
