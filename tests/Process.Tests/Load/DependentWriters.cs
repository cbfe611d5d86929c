using System.Globalization;
using System.Text;
using OrleansKv.Backups;

namespace OrleansKv.Processes;

/// <summary>
/// Clients that write a number to a cause, and once that is acknowledged, to its effect at another node. The two keys
/// lie at opposite ends of the key order, in both directions, with many other keys between them.
/// </summary>
internal sealed class DependentWriters : IAsyncDisposable
{
    public const int Padding = 1500;

    private const int Pairs = 6;

    private readonly CancellationTokenSource _stop = new();
    private readonly int[] _acknowledged = new int[Pairs];
    private readonly Task _writing;

    private DependentWriters(IReadOnlyList<Node> nodes) =>
        _writing = Task.WhenAll(Enumerable.Range(0, Pairs).Select(pair => WriteAsync(pair, nodes)));

    /// <summary>For each pair, the last number whose effect was acknowledged.</summary>
    public int[] Acknowledged => [.. _acknowledged];

    /// <param name="nodes">Those that the writers use.</param>
    public static async Task<DependentWriters> StartAsync(string home, IReadOnlyList<Node> nodes)
    {
        var lines = Enumerable.Range(0, Padding)
            .Select(i => $"{{\"key\":\"m/{i}\",\"value\":\"{Guid.NewGuid()}\"}}\n");
        var import = await KvCommand.RunAsync(home, "import -", string.Concat(lines));
        Assert.True(import.Code == 0, $"{import}");
        var writers = new DependentWriters(nodes);
        await Poll.UntilAsync("all pairs are written", () => writers.Acknowledged.All(number => number > 0));
        return writers;
    }

    public static async Task<(BackupHeader Header, Dictionary<string, string> Values)> ReadAsync(string file)
    {
        using var reader = await BackupReader.OpenAsync(file, null, Path.GetTempPath(), default);
        return (reader.Header, reader.Entries().ToDictionary(
            entry => entry.Key.Text, entry => Encoding.UTF8.GetString(entry.Value.Bytes.Span)));
    }

    /// <param name="before"><see cref="Acknowledged"/> before the backup began.</param>
    public static void AssertOneInstant(Dictionary<string, string> values, int[] before)
    {
        Assert.Equal(Padding, values.Keys.Count(key => key.StartsWith("m/", StringComparison.Ordinal)));
        for (var pair = 0; pair < Pairs; pair++)
        {
            var (cause, effect) = (Number(KeysOf(pair).Cause), Number(KeysOf(pair).Effect));
            Assert.InRange(cause, effect, effect + 1);
            Assert.InRange(effect, before[pair], int.MaxValue);
        }

        int Number(string key) => int.Parse(values[key], CultureInfo.InvariantCulture);
    }

    public async ValueTask DisposeAsync()
    {
        if (_stop.IsCancellationRequested) return;
        await _stop.CancelAsync();
        await _writing;
    }

    private static (string Cause, string Effect) KeysOf(int pair) =>
        pair % 2 == 0 ? ($"a/{pair}", $"z/{pair}") : ($"z/{pair}", $"a/{pair}");

    private async Task WriteAsync(int pair, IReadOnlyList<Node> nodes)
    {
        var (cause, effect) = (new Target(KeysOf(pair).Cause), new Target(KeysOf(pair).Effect));
        for (var number = 1; !_stop.IsCancellationRequested; number++)
        {
            await cause.PutAsync(nodes[(pair + number) % nodes.Count], number);
            await effect.PutAsync(nodes[(pair + number + 1) % nodes.Count], number);
            _acknowledged[pair] = number;
        }
    }

    /// <summary>Every write names a revision, so a lost one cannot take effect after a later one.</summary>
    private sealed class Target(string key)
    {
        private string? _tag;

        public async Task PutAsync(Node node, int number) => await Poll.UntilAsync($"{key} is {number}", async () =>
        {
            var answer = await (_tag is null
                ? node.Client.PutIfAbsentAsync(key, $"{number}")
                : node.Client.PutAsync(key, $"{number}", _tag));
            if (answer.IsSuccess || answer.Status == 412) _tag = $"\"{answer.Revision}\"";
            return answer.IsSuccess;
        });
    }
}
