namespace OrleansKv.Engine;

/// <summary>Where every door says who asked for what only an admin may do.</summary>
public static class AuditLog
{
    public const string Category = "OrleansKv.Audit";
}
