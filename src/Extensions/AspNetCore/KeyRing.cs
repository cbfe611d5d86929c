using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using System.Xml;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.Logging;
using OrleansKv.Client;

namespace OrleansKv.AspNetCore;

/// <summary>
/// Stores the Data Protection key ring, one XML element per key. New elements are named by their hash, so instances
/// that start together overwrite nothing. Other names, such as those of copied key files, are read too.
/// </summary>
internal sealed partial class KeyRing(IKeyValueClient client, string prefix, ILogger logger) : IXmlRepository
{
    public const int HashDigits = 64;

#pragma warning disable RS0030 // the interface is synchronous
    public IReadOnlyCollection<XElement> GetAllElements() => Task.Run(ReadAsync).GetAwaiter().GetResult();

    public void StoreElement(XElement element, string friendlyName)
    {
        var xml = Encoding.UTF8.GetBytes(element.ToString(SaveOptions.DisableFormatting));
        var key = prefix + Convert.ToHexStringLower(SHA256.HashData(xml));
        Task.Run(() => client.TrySetAsync(key, new Value(xml, "application/xml"))).GetAwaiter().GetResult()
            .OrThrow(key);
    }
#pragma warning restore RS0030

    private async Task<List<XElement>> ReadAsync()
    {
        var entries = await client.ListAsync(prefix, values: true).ToListAsync().ConfigureAwait(false);
        var elements = Distinct(entries.Where(IsOwn).OrderByDescending(HasHashLength));
        var rings = entries.Where(IsOfLongerPrefix).Select(entry => entry.Key[..^HashDigits]).ToHashSet();
        var strays = entries.Where(entry => !IsOwn(entry) && IsBelow(entry)
            && !rings.Any(ring => entry.Key.StartsWith(ring, StringComparison.Ordinal)));
        foreach (var stray in strays)
        {
            // A key in a nested folder may belong to another application. But if our ring is empty, it was probably
            // meant for us, so fail instead of ignoring it.
            var reason = $"it is in a folder below the prefix '{prefix}'. Store it directly under the prefix, or give "
                + "each application a prefix that is not the beginning of another";
            if (elements.Count == 0 && LooksLikeElement(stray))
                throw new InvalidOperationException($"Data Protection cannot use the key '{stray.Key}': {reason}.");
            logger.ElementIgnored(stray.Key, reason);
        }
        return elements;
    }

    /// <summary>
    /// Parses the entries and drops duplicate keys, as from a file copied twice. Data Protection would reject the ring.
    /// </summary>
    private List<XElement> Distinct(IEnumerable<KeyEntry> entries)
    {
        var elements = new List<XElement>();
        var keys = new Dictionary<Guid, (string Name, XElement Xml)>();
        foreach (var entry in entries)
        {
            if (Parse(entry) is not { } xml) continue;
            if (xml.Name != "key" || !Guid.TryParse(xml.Attribute("id")?.Value, out var id)
                || keys.TryAdd(id, (entry.Key, xml)))
                elements.Add(xml);
            else if (!XNode.DeepEquals(keys[id].Xml, xml))
                logger.ElementIgnored(entry.Key, $"'{keys[id].Name}' has the same id, and other contents");
        }
        return elements;
    }

    /// <summary>
    /// Parses an entry as XML. Throws for a damaged element instead of skipping it, since it may revoke a key.
    /// </summary>
    /// <returns>Null for other data, such as a note.</returns>
    private XElement? Parse(KeyEntry entry)
    {
        try
        {
            // Detect the encoding by the byte order mark: a shell may convert a file without updating its XML
            // declaration.
            using var text = new StreamReader(new MemoryStream(entry.Value!.Bytes.ToArray()));
            return XElement.Load(text);
        }
        catch (XmlException e)
        {
            if (LooksLikeElement(entry))
                throw new XmlException($"The value of {entry.Key} is not XML: restore it, or delete the key.", e);
            logger.ElementIgnored(entry.Key, "its value is not XML");
            return null;
        }
    }

    private string NameOf(KeyEntry entry) => entry.Key[prefix.Length..];

    private bool HasHashLength(KeyEntry entry) => NameOf(entry).Length == HashDigits;

    private bool IsOwn(KeyEntry entry) =>
        HasHashLength(entry) || (!IsOfLongerPrefix(entry) && !NameOf(entry).TrimStart('/').Contains('/'));

    private bool IsOfLongerPrefix(KeyEntry entry) => LongerPrefixAndHash().IsMatch(NameOf(entry));

    /// <summary>
    /// Whether the key is inside the prefix's folder. False for "rings/shopAdmin/k" with the prefix "rings/shop".
    /// </summary>
    private bool IsBelow(KeyEntry entry) => prefix.EndsWith('/') || NameOf(entry).StartsWith('/');

    private bool LooksLikeElement(KeyEntry entry) =>
        HasHashLength(entry) || FileName().IsMatch(NameOf(entry)) || entry.Value!.Bytes.Span.Contains((byte)'<');

    [GeneratedRegex(@".[0-9a-f]{64}\z", RegexOptions.Singleline)]
    private static partial Regex LongerPrefixAndHash();

    [GeneratedRegex(@"(^|/)(key|revocation)-|\.xml\z", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex FileName();
}
