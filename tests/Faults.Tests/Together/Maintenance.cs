using System.Text.Json;
using OrleansKv.Client;

namespace OrleansKv.Faults.Together;

/// <summary>Backups, restores and imports with kv, one step after another, while the shop is open.</summary>
/// <param name="copy">For the application <see cref="Copy"/>.</param>
internal sealed class Maintenance(TroubledCluster cluster, IKeyValueClient copy, Callers callers)
{
    public const string Copy = "copy";

    private const int KeysExist = 3, Unavailable = 4, Unknown = 5;

    private int _step;
    private long _floor;

    /// <summary>Whether each step has succeeded at least once.</summary>
    public bool HasDoneAll => Volatile.Read(ref _step) >= Steps.Length;

    private string Backup => Path.Combine(cluster.Folder, "backup");

    private string Lines => Path.Combine(cluster.Folder, "lines");

    private Func<Task>[] Steps =>
    [
        () => KvAsync($"export {Lines} --force --prefix {SequenceKeys.HeadOf(Shop.Jobs)}"),
        BackUpAsync,
        () => KvAsync($"restore {Backup} --application {Shop.Bank}", KeysExist),
        // By now the head is outdated. An export before the first push is empty, which an import refuses.
        () => new FileInfo(Lines).Length == 0 ? Task.CompletedTask : KvAsync($"import {Lines}"),
        RestoreCopyAsync,
    ];

    /// <summary>A step that the cluster could not serve is repeated by the next call.</summary>
    public async Task StepAsync()
    {
        await Steps[_step % Steps.Length]();
        Interlocked.Increment(ref _step);
    }

    private async Task BackUpAsync()
    {
        using var printed = JsonDocument.Parse(await KvAsync($"backup {Backup} --force --json"));
        _floor = printed.RootElement.GetProperty("highestRevision").GetInt64();
    }

    /// <summary>Over the tombstones of the previous copy.</summary>
    private async Task RestoreCopyAsync()
    {
        var command = $"restore {Backup} --application {Shop.Bank} --as {Copy}";
        if (!(await KvAsync($"{command} --dry-run")).Contains("would resume", StringComparison.Ordinal))
            await copy.TransactAsync(new Transaction()
                .Then(new BatchOperation.Increment(Shop.Accounts[0])) // a retry that writes nothing ends as unknown
                .Then(Shop.Accounts.Select(key => new BatchOperation.Delete(key))));
        await KvAsync(command);
        var accounts = await copy.GetManyAsync<long>(Shop.Accounts);
        callers.Check(
            accounts.All(account => account?.Revision > _floor) && accounts.Sum(account => account!.Value) == 0,
            $"a backup with the floor {_floor} was restored as {string.Join(", ", accounts)}");
    }

    private async Task<string> KvAsync(string words, int expected = 0)
    {
        var run = await cluster.KvAsync(words);
        if (run.Code is Unavailable or Unknown) throw new StoreUnavailableException(run.Error);
        Assert.True(run.Code == expected, $"kv {words}: {run}");
        return run.Output;
    }
}
