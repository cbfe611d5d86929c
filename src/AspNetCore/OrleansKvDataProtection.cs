using System.Security.Cryptography;
using System.Text;
using System.Xml;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv;
using OrleansKv.Client;

namespace Microsoft.AspNetCore.DataProtection;

/// <summary>Keeps the keys of Data Protection in the store.</summary>
public static class OrleansKvDataProtection
{
    /// <summary>
    /// Stores the key ring through the registered <see cref="IKeyValueClient"/>, so that all instances of an
    /// application read each other's cookies. The keys are not encrypted unless a ProtectKeysWith method is called too.
    /// </summary>
    /// <param name="prefix">Of the keys in the store; nothing else may be stored under it.</param>
    /// <param name="clientName">The name of a keyed client; null: the client without a name.</param>
    public static IDataProtectionBuilder PersistKeysToOrleansKv(
        this IDataProtectionBuilder builder, string prefix = "data-protection/", string? clientName = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(prefix);
        Key.CheckPrefix(prefix);
        builder.Services.AddOptions<KeyManagementOptions>().Configure<IServiceProvider>((options, services) =>
            options.XmlRepository = new KeyRing(services.GetRequiredKeyedService<IKeyValueClient>(clientName), prefix));
        return builder;
    }

    /// <summary>One key for each element, named by its hash: instances that start together overwrite nothing.</summary>
    private sealed class KeyRing(IKeyValueClient client, string prefix) : IXmlRepository
    {
        private const int HashDigits = 64;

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
            var elements = new List<XElement>();
            await foreach (var entry in client.ListAsync(prefix, values: true).ConfigureAwait(false))
                if (entry.Key.Length == prefix.Length + HashDigits) // not the ring of a longer prefix
                    elements.Add(Parse(entry));
            return elements;
        }

        /// <summary>A damaged element is not skipped: it may be the revocation of a key.</summary>
        private static XElement Parse(KeyEntry entry)
        {
            try
            {
                return XElement.Parse(Encoding.UTF8.GetString(entry.Value!.Bytes.Span));
            }
            catch (XmlException e)
            {
                throw new XmlException($"The value of {entry.Key} is not XML: restore it, or delete the key.", e);
            }
        }
    }
}
