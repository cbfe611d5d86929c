namespace OrleansKv.Cli.Tests.Support;

/// <summary>A test with a real terminal; skipped where there is no tmux.</summary>
public sealed class TmuxFactAttribute : TierFactAttribute
{
    public TmuxFactAttribute() : base(2)
    {
        if (!Pane.IsThere) Skip = "tmux is not installed.";
    }
}
