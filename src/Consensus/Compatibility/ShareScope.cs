namespace OrleansKv.Consensus;

/// <summary>
/// Which of a node's keys a <see cref="ShareTerm"/> covers. This program prepares only <see cref="AllKeys"/>. A node of
/// 0.6 asks for the others while its disk is below feature level 5, and older disks hold such promises.
/// </summary>
public enum ShareScope
{
    AllKeys,

    /// <summary>Ordinary keys that have no value.</summary>
    NewKeys,

    /// <summary>Ordinary keys and keys of applications that have no value.</summary>
    NewKeysOfApplications,
}
