namespace OrleansKv;

/// <summary>
/// The HTTP header, and the entry of Orleans' request context, in which a client names the data that it expects
/// (rule R177).
/// </summary>
internal static class DataIdHeader
{
    public const string Name = "Data-Id";

    /// <summary>What a client sends over HTTP until it has an id. The response then has the id to remember.</summary>
    public const string Ask = "?";
}
