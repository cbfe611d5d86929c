namespace OrleansKv.Processes;

/// <summary>A test with a real browser; skipped where there is none.</summary>
public sealed class ChromiumFactAttribute : TierFactAttribute
{
    /// <param name="program">Another program that the test needs; null if none.</param>
    public ChromiumFactAttribute(string? program = null) : base(2)
    {
        Program = program;
        if (Chromium.Path is null) Skip = "Chromium is not installed.";
        else if (program is not null) Skip = new ProgramFactAttribute(program).Skip;
    }

    public string? Program { get; }
}

/// <summary>The browser of this machine, by the names under which it is packaged.</summary>
internal static class Chromium
{
    private static readonly string[] Names = ["chromium", "chromium-browser", "google-chrome"];

    /// <summary>Null if none is installed.</summary>
    public static string? Path { get; } = (
        from folder in (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':')
        from name in Names
        let path = System.IO.Path.Combine(folder, name)
        where File.Exists(path)
        select path).FirstOrDefault();
}
