using System.Text;

namespace OrleansKv.Replication.Replicas;

/// <summary>
/// Encodes in the id of a cut (a backup's snapshots) which non-admin caller asked for it, so that each
/// replica can limit that caller's snapshots. An administrator's id is a random number below 2^62. A non-admin's has
/// bit 62, then a 16-bit hash of its name, then 46 random bits.
/// </summary>
internal static class CutIds
{
    private const int RandomBits = 46;
    private const long NonAdminFlag = 1L << 62;

    /// <summary>The bits that all ids of a caller have in common.</summary>
    /// <param name="name">The name of a non-admin caller; null for an admin.</param>
    public static long CallerOf(string? name) => name is null
        ? 0
        : NonAdminFlag | ((long)(Crc32C.Of(Encoding.UTF8.GetBytes(name)) & ushort.MaxValue) << RandomBits);

    /// <summary>Draws a new id. It is random, so that it does not repeat after a restart.</summary>
    /// <param name="caller">From <see cref="CallerOf"/>.</param>
    public static long Next(long caller, Random random)
    {
        var id = ((long)random.Next() << 31) + random.Next() + 1;
        return IsNonAdmin(caller) ? caller | (id & ((1L << RandomBits) - 1)) : id;
    }

    public static bool IsNonAdmin(long id) => id >= NonAdminFlag;

    public static bool HaveSameCaller(long first, long second) => first >> RandomBits == second >> RandomBits;
}
