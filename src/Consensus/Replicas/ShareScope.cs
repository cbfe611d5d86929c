namespace OrleansKv.Consensus;

/// <summary>
/// Which of a node's keys a <see cref="ShareTerm"/> covers. This release prepares only <see cref="AllKeys"/>. Release
/// 0.6 requests the other scopes below feature level 5, and older disks still hold such promises.
/// </summary>
internal enum ShareScope
{
    AllKeys,

    /// <summary>Ordinary keys that have no value.</summary>
    NewKeys,

    /// <summary>Ordinary keys and keys of applications that have no value.</summary>
    NewKeysOfApplications,
}
