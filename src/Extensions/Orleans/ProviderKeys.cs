using System.Buffers;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Unicode;

namespace OrleansKv.Providers;

/// <summary>
/// Builds the keys that the Orleans providers use. The keys are persisted, so their format must never change.
/// </summary>
internal static class ProviderKeys
{
    /// <summary>A key that is read to check that the store answers. It is never written.</summary>
    public const string Probe = "probe";

    public const string Reminders = Applications.Reminders;

    /// <summary>
    /// The most bytes in one segment of a key. No key has more than three such segments, so every key fits the store's
    /// limit.
    /// </summary>
    private const int PartBytes = 256;

    /// <summary>The marker before the hash in a shortened key segment. Escaping never produces it.</summary>
    private const string Shortened = "%%";

    private static readonly SearchValues<byte> Plain = SearchValues.Create(
        [.. Enumerable.Range(' ', '~' - ' ' + 1).Where(c => c is not ('%' or '/')).Select(c => (byte)c)]);

    /// <summary>
    /// The application name for a service id: the id itself if it is a valid name, otherwise its letters and digits
    /// followed by a hash.
    /// </summary>
    public static string Application(string serviceId)
    {
        if (Applications.IsName(serviceId)) return serviceId;
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(serviceId)), 0, 12);
        return $"{string.Concat(serviceId.Where(char.IsAsciiLetterOrDigit).Take(32))}-{hash}".TrimStart('-');
    }

    /// <param name="space">The option KeySpace of the storage.</param>
    public static string State(GrainId grain, string stateName, string? space = null) =>
        $"{States(space)}{Part(grain.Type.AsSpan())}/{Part(grain.Key.AsSpan())}/{Part(stateName)}";

    /// <summary>
    /// The key that marks a state as migrated, so that it is not copied from the former storage again.
    /// </summary>
    public static string Migrated(string state) => Applications.Migrated + state;

    public static string StatesOf(GrainType type, string? space) => $"{States(space)}{Part(type.AsSpan())}/";

    /// <summary>
    /// Whether a key segment was shortened with a hash, so that its original text cannot be recovered.
    /// </summary>
    public static bool IsShortened(string part) => part.Contains(Shortened, StringComparison.Ordinal);

    /// <summary>
    /// The key prefix of the reminders with a grain hash. The hash comes first, so that a silo's hash ranges are key
    /// ranges.
    /// </summary>
    public static string RemindersAt(uint hash) => $"{Reminders}{hash:x8}";

    public static string RemindersOf(GrainId grain) => $"{RemindersAt(grain.GetUniformHashCode())}/{Of(grain)}/";

    public static string Reminder(GrainId grain, string name) => RemindersOf(grain) + Part(name);

    /// <summary>The key prefix of a cluster. Its keys describe running silos, so a restore skips them.</summary>
    public static string Cluster(string clusterId) => $"{Applications.Transient}{Part(clusterId)}/";

    /// <summary>The key of a cluster's membership table.</summary>
    /// <param name="cluster">The prefix from <see cref="Cluster"/>, here and in the methods below.</param>
    public static string Members(string cluster) => $"{cluster}members";

    public static string Leases(string cluster) => $"{cluster}leases/";

    public static string Lease(string cluster, SiloAddress silo) => Leases(cluster) + silo.ToParsableString();

    public static string Leaving(string cluster, NodeId node) => $"{cluster}leaving/{node}";

    public static string Directory(string cluster) => $"{cluster}directory/";

    public static string Of(GrainId grain) => $"{Part(grain.Type.AsSpan())}/{Part(grain.Key.AsSpan())}";

    /// <summary>Escapes bytes for use in a key: '/', '%', control characters and invalid UTF-8 become %XX.</summary>
    public static string Escape(ReadOnlySpan<byte> bytes)
    {
        if (!bytes.ContainsAnyExcept(Plain)) return Encoding.ASCII.GetString(bytes);
        var text = new StringBuilder();
        for (int length; !bytes.IsEmpty; bytes = bytes[length..])
            if (Rune.DecodeFromUtf8(bytes, out var rune, out length) == OperationStatus.Done
                && (!rune.IsAscii || Plain.Contains(bytes[0])))
                text.Append(rune);
            else
                foreach (var value in bytes[..length])
                    text.Append(CultureInfo.InvariantCulture, $"%{value:X2}");
        return text.ToString();
    }

    /// <summary>The reverse of <see cref="Escape"/>.</summary>
    public static byte[] Unescape(string text)
    {
        var parts = text.Split('%');
        return
        [
            .. Encoding.UTF8.GetBytes(parts[0]),
            .. parts.Skip(1).SelectMany(p => Convert.FromHexString(p[..2]).Concat(Encoding.UTF8.GetBytes(p[2..]))),
        ];
    }

    public static string ETag(long revision) => revision.ToString(CultureInfo.InvariantCulture);

    /// <returns>Null for an ETag that this store has not issued.</returns>
    public static long? Revision(string? etag) =>
        long.TryParse(etag, NumberStyles.None, CultureInfo.InvariantCulture, out var revision) && revision > 0
            ? revision
            : null;

    public static string Part(string text) => Part(Encoding.UTF8.GetBytes(text));

    private static string States(string? space) => string.IsNullOrEmpty(space) ? "state/" : $"state.{space}/";

    /// <summary>
    /// Escapes one segment of a key. If it is too long, truncates it and appends the SHA-256 of the whole.
    /// </summary>
    private static string Part(ReadOnlySpan<byte> bytes)
    {
        var text = Escape(bytes);
        if (Encoding.UTF8.GetByteCount(text) <= PartBytes) return text;
        var end = Shortened + Convert.ToHexStringLower(SHA256.HashData(bytes));
        Utf8.FromUtf16(text, stackalloc byte[PartBytes - end.Length], out var fitting, out _);
        return text[..fitting] + end;
    }
}
