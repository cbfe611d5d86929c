using System.Text.Json.Serialization;

namespace OrleansKv.Engine;

/// <summary>What a token may do; each role includes the ones before it.</summary>
internal enum Role
{
    /// <summary>No credentials are needed.</summary>
    [JsonStringEnumMemberName("none")]
    None,

    /// <summary>Reads, lists and watches keys; backups.</summary>
    [JsonStringEnumMemberName("read")]
    Read,

    /// <summary>Changes keys.</summary>
    [JsonStringEnumMemberName("write")]
    Write,

    /// <summary>Everything else, such as clears, restores, and managing tokens and disks.</summary>
    [JsonStringEnumMemberName("admin")]
    Admin,
}
