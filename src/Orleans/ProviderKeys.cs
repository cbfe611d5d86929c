using System.Buffers;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Unicode;

namespace OrleansKv.Providers;

/// <summary>The keys in the range of an application. They are stored, so their form must never change.</summary>
internal static class ProviderKeys
{
    /// <summary>Is read to find out whether the store answers, and never written.</summary>
    public const string Probe = "probe";

    public const string Reminders = Applications.Reminders;

    /// <summary>No key has more than three parts of this size, so it fits the limit of an application.</summary>
    private const int PartBytes = 256;

    /// <summary>Stands before the hash of a part that is too long. Escaping never produces it.</summary>
    private const string Shortened = "%%";

    private static readonly SearchValues<byte> Plain = SearchValues.Create(
        [.. Enumerable.Range(' ', '~' - ' ' + 1).Where(c => c is not ('%' or '/')).Select(c => (byte)c)]);

    /// <summary>The service id if it is a valid name; otherwise its letters and digits, and a hash of it.</summary>
    public static string Application(string serviceId)
    {
        if (Applications.IsName(serviceId)) return serviceId;
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(serviceId)), 0, 12);
        return $"{string.Concat(serviceId.Where(char.IsAsciiLetterOrDigit).Take(32))}-{hash}".TrimStart('-');
    }

    /// <param name="space">The option KeySpace of the storage.</param>
    public static string State(GrainId grain, string stateName, string? space = null) =>
        $"{States(space)}{Part(grain.Type.AsSpan())}/{Part(grain.Key.AsSpan())}/{Part(stateName)}";

    /// <summary>The marker that keeps a state from being copied from a former storage again.</summary>
    public static string Migrated(string state) => Applications.Migrated + state;

    public static string StatesOf(GrainType type, string? space) => $"{States(space)}{Part(type.AsSpan())}/";

    /// <summary>Whether a part cannot be turned back into what it stands for.</summary>
    public static bool IsShortened(string part) => part.Contains(Shortened, StringComparison.Ordinal);

    /// <summary>The hash comes first, so that the reminders that a silo owns are ranges of keys.</summary>
    public static string RemindersAt(uint hash) => $"{Reminders}{hash:x8}";

    public static string RemindersOf(GrainId grain) => $"{RemindersAt(grain.GetUniformHashCode())}/{Of(grain)}/";

    public static string Reminder(GrainId grain, string name) => RemindersOf(grain) + Part(name);

    /// <summary>Everything below it describes running silos, and a restore leaves it out.</summary>
    public static string Cluster(string clusterId) => $"{Applications.Transient}{Part(clusterId)}/";

    /// <param name="cluster">From <see cref="Cluster"/>, as for the next three.</param>
    public static string Members(string cluster) => $"{cluster}members";

    public static string Leases(string cluster) => $"{cluster}leases/";

    public static string Lease(string cluster, SiloAddress silo) => Leases(cluster) + silo.ToParsableString();

    public static string Leaving(string cluster, NodeId node) => $"{cluster}leaving/{node}";

    public static string Directory(string cluster) => $"{cluster}directory/";

    public static string Of(GrainId grain) => $"{Part(grain.Type.AsSpan())}/{Part(grain.Key.AsSpan())}";

    /// <summary>Text stays readable; '/', '%', control characters and bytes that are not UTF-8 become %XX.</summary>
    public static string Escape(ReadOnlySpan<byte> bytes)
    {
        if (!bytes.ContainsAnyExcept(Plain)) return Encoding.ASCII.GetString(bytes);
        var text = new StringBuilder();
        for (int length; !bytes.IsEmpty; bytes = bytes[length..])
            if (Rune.DecodeFromUtf8(bytes, out var rune, out length) == OperationStatus.Done
                && (!rune.IsAscii || Plain.Contains(bytes[0])))
                text.Append(rune.ToString());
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

    /// <summary>A part that is too long keeps its start, and ends with the SHA-256 of all of it.</summary>
    private static string Part(ReadOnlySpan<byte> bytes)
    {
        var text = Escape(bytes);
        if (Encoding.UTF8.GetByteCount(text) <= PartBytes) return text;
        var end = Shortened + Convert.ToHexStringLower(SHA256.HashData(bytes));
        Utf8.FromUtf16(text, stackalloc byte[PartBytes - end.Length], out var fitting, out _);
        return text[..fitting] + end;
    }
}
