using System.Text.Json;
using OrleansKv.Client;
using OrleansKv.Cluster.Tests.Support;

namespace OrleansKv.Cluster.Tests.Silos;

/// <summary>Typed values and histories, through both clients.</summary>
[Collection(SiloCollection.Name)]
public sealed class TypedCallTests(SiloCluster cluster) : SiloTest(cluster)
{
    private IKeyValueClient[] Clients => [Cluster.Store.Client, Cluster.Store.ClientOverHttp];

    [Fact]
    public async Task Every_typed_write_stores_a_Value_unchanged_and_refuses_a_tuple()
    {
        foreach (var store in Clients)
        {
            var (key, count) = (Cluster.NewKey(), 0);
            await using var lease = await store.AcquireLockAsync(key);
            Func<object, Task>[] writes =
            [
                value => store.SetAsync(key, value),
                value => store.TrySetAsync(key, value),
                value => store.UpdateAsync<object>(key, _ => value),
                value => store.UpdateManyAsync([key], draft => draft.Set(key, value)),
                value => store.BatchAsync([new BatchOperation.Set(key, Value.FromJson(value))]),
                value => lease.SetAsync(key, value),
            ];
            foreach (var write in writes)
            {
                var text = Value.FromText($"{++count}");
                await write(text);
                await Assert.ThrowsAsync<ArgumentException>(() => write((1, 2)));
                Assert.Equal(text, (await store.TryGetAsync(key)).OrThrow()?.Value);
            }
        }
    }

    [Fact]
    public async Task A_history_is_typed_and_a_revert_goes_to_the_last_different_state_or_to_a_revision()
    {
        using var http = new HttpClient { BaseAddress = Cluster.Store.A.Url };
        (await http.PutAsync("_/history/policies?prefix=kept/&count=20", null)).EnsureSuccessStatusCode();
        foreach (var store in Clients)
        {
            var (key, hour) = ($"kept/{Cluster.NewKey()}", new WriteOptions { TimeToLive = TimeSpan.FromHours(1) });
            var text = await store.SetStringAsync(key, "no JSON");
            await Assert.ThrowsAsync<RequestRefusedException>(() => store.RevertAsync(key));
            await store.DeleteAsync(key);
            var good = await store.SetAsync(key, "good", hour);
            await store.SetAsync(key, "bad");
            await store.SetAsync(key, "bad");

            var history = await store.GetHistoryAsync<string>(key);
            Assert.Equal(["bad", "bad", "good", null], history.Revisions.SkipLast(1).Select(kept => kept.Value));
            Assert.Throws<JsonException>(() => history.Find(text)!.Value);
            Assert.Equal(text, history.Revisions.Single(kept => kept.Error is not null).Revision);

            Assert.Equal(good, (await store.RevertAsync(key)).Revision);
            var back = await store.FindAsync<string>(key);
            Assert.Equal("good", back?.Value);
            Assert.Equal(history.Find(good)!.ExpiresAt, (await store.GetHistoryAsync(key)).Revisions[0].ExpiresAt);
            await store.RevertAsync(key, good);
            Assert.Equal(back, await store.FindAsync<string>(key));

            await store.RevertAsync(key, history.Revisions[3].Revision);
            Assert.Null(await store.GetStringAsync(key));
            await store.RevertAsync(key, text);
            Assert.Equal(Value.FromText("no JSON"), await store.GetAsync<Value>(key));
            await Assert.ThrowsAsync<RequestRefusedException>(() => store.RevertAsync(key, long.MaxValue));
        }
    }
}
