namespace OrleansKv.Cli.Tests.Support;

/// <summary>A test that runs jq in a shell; skipped where it is not installed.</summary>
public sealed class JqFactAttribute : TierFactAttribute
{
    public JqFactAttribute() : base(2)
    {
        var folders = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':');
        if (!folders.Any(folder => File.Exists(Path.Combine(folder, "jq")))) Skip = "jq is not installed.";
    }
}
