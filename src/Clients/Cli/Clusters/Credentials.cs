namespace OrleansKv.Cli.Clusters;

/// <summary>
/// Finds the credentials with which a command authenticates to nodes over TLS. Secrets are never passed as arguments,
/// because all users of a machine can see those.
/// </summary>
internal static class Credentials
{
    /// <param name="certificates">The folder with the certificates of the local cluster; null if it has none.</param>
    /// <param name="nodes">The nodes in the cluster file: the certificate of a removed node has no rights.</param>
    /// <exception cref="CliException">A file that the user named cannot be used.</exception>
    public static Access Find(
        Func<string, string?> environment, string? certificates, string? caFile, string? tokenFile,
        IEnumerable<string>? nodes = null)
    {
        var ca = CaFile(environment, caFile) ?? (certificates is null ? null : Existing(certificates, "ca.crt"));
        var access = WithToken(environment, tokenFile) ?? new(Certificate: OfAnyNode(certificates, nodes ?? []));
        return WithCa(access, ca);
    }

    /// <summary>Finds the credentials for the servers of a context.</summary>
    /// <exception cref="CliException">A file that the user named cannot be used.</exception>
    public static Access FindFor(
        Func<string, string?> environment, Context context, string? caFile, string? tokenFile)
    {
        var access = WithToken(environment, tokenFile) ?? (context.TokenFile is { } file ? Read(file) : Access.None);
        return WithCa(access, CaFile(environment, caFile) ?? context.Ca);
    }

    /// <summary>Adds a CA file that all clients of a command share, because a pipe can be read only once.</summary>
    private static Access WithCa(Access access, string? file) => access with
    {
        CaFile = file,
        Authorities = file is null ? null : new(() => ClientTls.Read(file), LazyThreadSafetyMode.PublicationOnly),
    };

    private static string? CaFile(Func<string, string?> environment, string? given) =>
        given ?? Named(environment, "KV_CA");

    /// <returns>Null if the user has named no token.</returns>
    private static Access? WithToken(Func<string, string?> environment, string? given)
    {
        if ((given ?? Named(environment, "KV_TOKEN_FILE")) is { } file) return Read(file);
        return Named(environment, "KV_TOKEN") is { } token ? new(Token: token.Trim()) : null;
    }

    private static string? Named(Func<string, string?> environment, string name) =>
        environment(name) is { Length: > 0 } value ? value : null;

    /// <returns>
    /// A provider of a node's certificate; null if none is readable. It reads the files on each call, since a watch or
    /// a lock may outlive a certificate.
    /// </returns>
    private static Func<KeyedCertificate>? OfAnyNode(string? folder, IEnumerable<string> listed)
    {
        if (folder is null || OfNode(folder, listed) is not { } newest) return null;
        return () => newest = OfNode(folder, listed) ?? newest;
    }

    /// <summary>
    /// Loads the first node certificate whose private key is readable. Anyone who can read the key of a node may do
    /// everything, and needs no token on its machine.
    /// </summary>
    private static KeyedCertificate? OfNode(string folder, IEnumerable<string> listed)
    {
        var all = Enumerable.Range('A', NodeId.Last).Select(letter => $"{(char)letter}");
        foreach (var node in listed.Select(name => name.ToUpperInvariant()).Union(all))
            try
            {
                if (Existing(folder, $"{node}.key") is { } key)
                    return CertificateFile.Read(Path.Combine(folder, $"{node}.crt")).WithKey(CertificateFile.Read(key));
            }
            catch (IOException)
            {
                // The files may belong to another user. If no node's key is readable, the caller needs a token.
            }
        return null;
    }

    private static string? Existing(string folder, string file) =>
        Path.Combine(folder, file) is var path && File.Exists(path) ? path : null;

    private static Access Read(string file)
    {
        try
        {
            return new() { TokenFile = new(file) };
        }
        catch (IOException e)
        {
            throw CliException.Usage($"The token file cannot be read: {e.Message}");
        }
    }
}
