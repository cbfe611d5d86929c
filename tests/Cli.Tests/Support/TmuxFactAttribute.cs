namespace OrleansKv.Cli.Tests.Support;

/// <summary>A test with a real terminal; skipped where there is no tmux, or no /proc.</summary>
public sealed class TmuxFactAttribute : TierFactAttribute
{
    public TmuxFactAttribute() : base(2)
    {
        Skip = Pane.IsThere ? new LinuxFactAttribute().Skip : "tmux is not installed.";
    }
}
