using System.Diagnostics;

namespace OrleansKv.Cluster.Tests.Metrics;

/// <summary>The checks of Prometheus.</summary>
internal static class Promtool
{
    public static string? Path { get; } = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':')
        .Select(folder => System.IO.Path.Combine(folder, "promtool")).FirstOrDefault(File.Exists);

    private const int HasAdvice = 3;

    /// <returns>What it printed. Advice about names is no failure.</returns>
    public static async Task<string> RunAsync(string input, params string[] arguments)
    {
        var start = new ProcessStartInfo(Path!, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        using var process = Process.Start(start)!;
        var output = Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.StandardInput.WriteAsync(input);
        process.StandardInput.Close();
        var printed = string.Concat(await output);
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode is 0 or HasAdvice, printed);
        return printed;
    }
}

/// <summary>Skipped without promtool, which is part of Debian's package prometheus.</summary>
public sealed class PromtoolFactAttribute : TierFactAttribute
{
    public PromtoolFactAttribute() : base(2) => Skip = Promtool.Path is null ? "promtool is not installed." : null;
}
