namespace OrleansKv.Consensus;

/// <summary>The keys of a share that its term covers. Each is the feature level from which programs know it.</summary>
public enum ShareScope
{
    /// <summary>Ordinary keys that have no value (rule R56).</summary>
    NewKeys = FeatureLevel.First,

    /// <summary>Those of applications too (rule R56).</summary>
    NewKeysOfApplications = FeatureLevel.ApplicationShares,

    /// <summary>All keys, with or without a value (rule R56).</summary>
    AllKeys = FeatureLevel.WholeShares,
}
