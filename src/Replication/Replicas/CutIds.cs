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

    public static long ForNonAdmin(string name, long random)
    {
        long hash = Crc32C.Of(Encoding.UTF8.GetBytes(name)) & ushort.MaxValue;
        return NonAdminFlag | (hash << RandomBits) | (random & ((1L << RandomBits) - 1));
    }

    public static bool IsNonAdmin(long id) => id >= NonAdminFlag;

    public static bool HaveSameCaller(long first, long second) => first >> RandomBits == second >> RandomBits;
}
