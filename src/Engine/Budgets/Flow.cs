using System.Net;

namespace OrleansKv.Engine;

/// <summary>Identifies a client by its IP address and the name on its credentials, as far as they are known.</summary>
/// <param name="Holder">The name of the client's token or certificate.</param>
/// <param name="Instance">Distinguishes clients without an address: Orleans clients and embedded providers.</param>
internal readonly record struct ClientId(IPAddress? Address, string? Holder, int Instance = 0)
{
    /// <summary>
    /// Marks the reads of a client, which count separately toward the request limit. A client whose changes are waiting
    /// for a contended key can then still read.
    /// </summary>
    internal bool IsReading { get; init; }
}

/// <summary>
/// The unit of fair sharing under overload: the requests of one client that have about the same size. Size matters
/// because clients behind a proxy look like one client, and their small requests must still get through.
/// </summary>
internal readonly record struct Flow(ClientId Client, RequestSize Size)
{
    public static Flow OfChange(ClientId client, long bodyBytes) => new(client, bodyBytes switch
    {
        <= 4 * 1024 => RequestSize.Small,
        <= 128 * 1024 => RequestSize.Medium,
        _ => RequestSize.Large,
    });

    public static Flow OfListing(ClientId client, int keys) => new(client, keys switch
    {
        <= 10 => RequestSize.Small,
        <= 100 => RequestSize.Medium,
        _ => RequestSize.Large,
    });
}

internal enum RequestSize
{
    Small,
    Medium,
    Large,
}
