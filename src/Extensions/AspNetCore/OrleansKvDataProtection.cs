using System.Text;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv;
using OrleansKv.AspNetCore;
using OrleansKv.Client;

namespace Microsoft.AspNetCore.DataProtection;

/// <summary>Keeps the keys of Data Protection in the store.</summary>
public static class OrleansKvDataProtection
{
    private const int LongestPrefix = Limits.KeyBytes - KeyRing.HashDigits;

    /// <summary>
    /// Stores the key ring through the registered <see cref="IKeyValueClient"/>, so that all instances of an
    /// application read each other's cookies. The keys are not encrypted unless a ProtectKeysWith method is called too.
    /// </summary>
    /// <param name="prefix">
    /// The prefix of the keys in the store. Key files that are copied directly under it are read too.
    /// </param>
    /// <param name="clientName">The name of a keyed client; null: the client without a name.</param>
    public static IDataProtectionBuilder PersistKeysToOrleansKv(
        this IDataProtectionBuilder builder, string prefix = "data-protection/", string? clientName = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(prefix);
        Key.CheckPrefix(prefix);
        if (Encoding.UTF8.GetByteCount(prefix) > LongestPrefix)
            throw new ArgumentException(
                $"The prefix leaves no room for the names of the keys: use at most {LongestPrefix} bytes of UTF-8.",
                nameof(prefix));
        builder.Services.AddOptions<KeyManagementOptions>().Configure<IServiceProvider>((options, services) =>
            options.XmlRepository = new KeyRing(
                services.GetRequiredKeyedService<IKeyValueClient>(clientName), prefix,
                services.GetService<ILogger<KeyRing>>() ?? NullLogger<KeyRing>.Instance));
        return builder;
    }
}
