using System.Diagnostics;

namespace OrleansKv.TestKit;

/// <summary>Skipped, with the reason, where a program is missing.</summary>
public sealed class ProgramFactAttribute : TierFactAttribute
{
    /// <summary>The recorded replies are those of this version.</summary>
    private static readonly Version Recorded = new(8, 8);

    public ProgramFactAttribute(string program) : base(2)
    {
        Program = program;
        if (!(Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
                .Any(folder => File.Exists(Path.Combine(folder, program))))
            Skip = $"{program} is not installed.";
        else if (program == "redis-server" && !VersionText().Contains($"v={Recorded}.", StringComparison.Ordinal))
            Skip = $"redis-server is not version {Recorded}.";
    }

    public string Program { get; }

    private string VersionText()
    {
        using var run = Process.Start(new ProcessStartInfo(Program, "--version") { RedirectStandardOutput = true })!;
        return run.StandardOutput.ReadToEnd();
    }
}
