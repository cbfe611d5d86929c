using System.Runtime.InteropServices;
using System.Text.Json;
using Microsoft.Extensions.Hosting;
using OrleansKv.TestKit.Memory;

namespace OrleansKv.Cli.Tests.Support;

/// <summary>A node's process with a node's arguments, whose store is memory.</summary>
internal static class FakeNode
{
    /// <summary>
    /// A file of this name in the data folder makes the node refuse to start, with its text.
    /// </summary>
    public const string Refusal = "refuse";

    /// <summary>A file of this name in the data folder makes the node ignore SIGTERM.</summary>
    public const string Stubborn = "stubborn";

    /// <summary>The file in the data folder with the membership that the environment of the node had.</summary>
    public const string Membership = "membership";

    private static async Task<int> Main(string[] arguments)
    {
        if (arguments is ["--check", .. var options])
        {
            Console.WriteLine(string.Join(' ', options));
            await Console.Error.WriteLineAsync("error: wrong");
            return 78;
        }
        var (config, node, data) =
            (Named(arguments, "--config"), Named(arguments, "--node"), Named(arguments, "--data"));
        var refusal = Path.Combine(data, Refusal);
        if (File.Exists(refusal))
        {
            await Console.Error.WriteLineAsync(
                $"{node} cannot start: {(await File.ReadAllTextAsync(refusal)).Trim()}");
            return 1;
        }
        using var document = JsonDocument.Parse(await File.ReadAllTextAsync(config));
        var http =
            document.RootElement.GetProperty("nodes").GetProperty(node).GetProperty("http").GetString();
        File.WriteAllText(Path.Combine(data, Membership), Environment.GetEnvironmentVariable("ORLEANSKV_MEMBERSHIP"));
        await using var server = NewServer(node, new Uri($"http://{http}").Port);
        await server.StartAsync();
        using var deaf = File.Exists(Path.Combine(data, Stubborn))
            ? PosixSignalRegistration.Create(PosixSignal.SIGTERM, context => context.Cancel = true)
            : null;
        Console.WriteLine($"{node} serves.");
        if (deaf is null) await server.App.WaitForShutdownAsync();
        else await new TaskCompletionSource().Task;
        return 0;
    }

    private static ApiServer NewServer(string node, int port)
    {
        var status = new ClusterStatus(
            node, "up", true, null, "11111111-0000-0000-0000-000000000000", 1, 0,
            [new(node, "self", true, null, null, true, 0, 4096, 0)]);
        var engine = TestEngine.Over(new MemoryStore(TimeProvider.System), TimeProvider.System);
        return new(engine) { Port = port, View = new FixedView { Status = status with { FeatureLevel = 6 } } };
    }

    private static string Named(string[] arguments, string name) =>
        arguments[Array.IndexOf(arguments, name) + 1];
}
