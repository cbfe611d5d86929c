// Uses the HTTP client and the Orleans client of 1.0 before and after an upgrade, and fails on any wrong result.
// KilledUpgradeTests runs it. Arguments: the HTTP addresses and the gateways, each separated by commas.
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OrleansKv;
using OrleansKv.Client;

var options = new OrleansKvHttpOptions();
foreach (var node in args[0].Split(',')) options.Nodes.Add(node);
using var http = new HttpKeyValueClient(options);
var builder = Host.CreateEmptyApplicationBuilder(new());
builder.Services.AddOrleansKv(cluster => cluster.UseGateways(args[1].Split(',')));
using var host = builder.Build();
await host.StartAsync();
(string Name, IKeyValueClient Store)[] clients =
    [("http", http), ("orleans", host.Services.GetRequiredService<IKeyValueClient>())];

foreach (var (name, store) in clients) await TourAsync(store, $"tour/{name}/before/");
var watches = clients.Select(client => FirstPutAsync(client.Store, "upgraded")).ToList();
await http.SetStringAsync("toured", "yes");

// Each watch has to survive the outage, and ends when the test has upgraded the nodes.
await Task.WhenAll(watches);
foreach (var (name, store) in clients)
{
    Expect(await store.GetAsync<int>($"tour/{name}/before/to") == 3);
    await TourAsync(store, $"tour/{name}/after/");
}
await host.StopAsync();

static async Task TourAsync(IKeyValueClient store, string folder)
{
    var (from, to, text) = (folder + "from", folder + "to", folder + "text");
    var watch = FirstPutAsync(store, to);
    var revision = await store.SetAsync(from, 1);
    await store.UpdateAsync<int>(from, number => number + 1);
    var late = await store.TrySetAsync(from, Value.FromText("late"), WriteOptions.IfRevision(revision));
    Expect(late is WriteResult.ConditionFailed);
    Expect(await store.IncrementAsync(from, 3) == 5);

    var transfer = new Transaction()
        .If(from, Condition.AtLeast(3))
        .Then(new BatchOperation.Increment(from, -3), new BatchOperation.Increment(to, 3));
    Expect((await store.TransactAsync(transfer)).Succeeded);
    Expect(!(await store.TransactAsync(transfer)).Succeeded);
    await store.UpdateManyAsync([from, to], keys => keys.Set(from, keys.Get<int>(from) + keys.Get<int>(to)));
    Expect(await store.GetManyAsync<int>([from, to]) is [{ Value: 5 }, { Value: 3 }]);
    await watch;

    var batch = await store.BatchAsync(
        [new BatchOperation.Set(text, Value.FromText("a")), new BatchOperation.Get(to)]);
    Expect(batch is [BatchResult.Written { Result: WriteResult.Committed }, BatchResult.Read]);
    await store.AppendAsync(text, Value.FromText("b"));
    Expect(await store.GetStringAsync(text) == "ab");
    Expect(await store.TouchAsync(from, TimeSpan.FromHours(1)));
    Expect(await store.FindAsync<int>(from) is { ExpiresAt: not null });
    var listed = await store.ListAsync(folder, values: true).Select(entry => entry.Key).ToListAsync();
    Expect(listed.SequenceEqual([from, text, to]));
    Expect(await store.CountAsync(new KeyRange { Prefix = folder }) == 3);
    Expect(await store.GetAndDeleteAsync(text) is not null);
    Expect(!await store.DeleteAsync(text));

    var job = await store.PushAsync(folder + "jobs/", Value.FromText("job"));
    Expect((await store.TakeAsync(new KeyRange { Prefix = folder + "jobs/" }))?.Key == job);

    await store.SetAsync($"kept/{folder}", 1);
    await store.SetAsync($"kept/{folder}", 2);
    Expect((await store.GetHistoryAsync($"kept/{folder}")).Revisions.Count == 2);

    await using (var lease = await store.AcquireLockAsync(folder + "lock"))
    {
        await lease.SetAsync(folder + "fenced", 1);
        Expect(await store.TryAcquireLockAsync(folder + "lock") is null);
    }
    Expect((await store.GetStatusAsync()).Nodes.Count == 3);
    Console.WriteLine($"{folder} passed");
}

static async Task FirstPutAsync(IKeyValueClient store, string key)
{
    await foreach (var change in store.WatchAsync(key, new() { ExactKey = true, Snapshot = true }))
        if (change is StoreEvent.Put) return;
    throw new InvalidOperationException($"The watch of {key} has ended.");
}

static void Expect(bool holds, [CallerArgumentExpression(nameof(holds))] string what = "")
{
    if (!holds) throw new InvalidOperationException($"Expected: {what}");
}
