namespace OrleansKv.Simulation;

/// <summary>A search through the seeds of one theme. It is skipped while KV_THEME asks for another.</summary>
public sealed class ThemeFactAttribute : FactAttribute
{
    public ThemeFactAttribute(string theme)
    {
        Theme = theme;
        Skip = Seeds.Theme is { } asked && asked != theme ? $"KV_THEME asks for '{asked}'." : null;
    }

    public string Theme { get; }
}
