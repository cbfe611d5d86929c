using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Shell;

/// <summary>Whatever waits for a key ends when its terminal is closed, as when an SSH connection breaks.</summary>
public class ClosedTerminalTests
{
    /// <summary>In a session of its own the program gets no SIGHUP: only the input shows what has happened.</summary>
    private const string WithoutSignal = "setsid --wait";

    [TmuxFact]
    public Task The_prompt_ends() => EndsAsync("--server A", "A>");

    [TmuxFact]
    public Task The_question_for_a_server_ends() => EndsAsync("", "[A]:");

    [TmuxFact]
    public Task The_live_view_of_the_nodes_ends() => EndsAsync("server", "q quit");

    [TmuxFact]
    public Task The_pager_ends() => EndsAsync("--server A", "A>", async pane =>
    {
        pane.Enter("KEYS");
        await pane.ShowsAsync("-- more");
    });

    private static async Task EndsAsync(string arguments, string shown, Func<Pane, Task>? proceed = null)
    {
        await using var cluster = await ApiCluster.StartAsync(2);
        for (var i = 0; i < 40; i++) cluster.Put($"k{i:00}", [], Value.Binary);
        foreach (var environment in (string[])["", WithoutSignal])
        {
            using var pane = Pane.Start(cluster, arguments, environment);
            await pane.ShowsAsync(shown);
            if (proceed is not null) await proceed(pane);
            await pane.CloseAsync();
        }
    }
}
