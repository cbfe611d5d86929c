namespace OrleansKv.TestKit;

/// <summary>Skipped, with the reason, where a test cannot run a program as another user.</summary>
public sealed class RootFactAttribute : TierFactAttribute
{
    public RootFactAttribute() : base(2)
    {
        if (!Environment.IsPrivilegedProcess || !File.Exists("/usr/bin/setpriv"))
            Skip = "Only root can act as another user, with setpriv.";
    }
}
