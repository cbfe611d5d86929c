using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>The code of docs/watch.md, Watching from a browser, as it stands there.</summary>
public sealed class BrowserWatchTests(ITestOutputHelper output) : ClusterTest(output)
{
    /// <summary>Shows a line for each event, and one for each answer that the code asks for itself.</summary>
    private const string Use = """
        const show = text => document.body.append(Object.assign(document.createElement('p'), { textContent: text }));
        const send = fetch;
        fetch = async (...call) => { const answer = await send(...call); show(`got ${answer.status}`); return answer; };
        watch('/_/watch?prefix=users/&snapshot=true', (type, data) => show(`${type} ${data.key ?? ''}`));
        """;

    private static string Recipe => ManualPage.Read("docs/watch.md").Code("js").Single();

    [ChromiumFact]
    public async Task A_page_continues_after_a_lost_majority_and_starts_over_with_another_cluster()
    {
        var cluster = NewCluster(hasSilos: false, timing: DefaultTiming);
        var a = cluster.A;
        await cluster.StartAsync();
        (await a.Client.PutAsync("users/1", "1")).MustBe(201);
        await using var page = await Browser.OpenAsync($"http://{a.Http}/_/cluster");
        await page.SeesAsync("body", "clusterId");
        await page.RunAsync(Recipe + Use);
        await page.SeesAsync("p", "put users/1");
        await page.SeesAsync("p", "synced");

        await cluster.KillAsync();
        a.Start();
        await page.SeesAsync("p", "got 503");
        cluster.B.Start();
        await a.ReadyAsync();
        (await a.Client.PutAsync("users/2", "2")).MustBe(201);
        await page.SeesAsync("p", "put users/2");
        Assert.False(await page.ShowsAsync("p", "resync"));

        await Task.WhenAll(a.KillAsync(), cluster.B.KillAsync());
        foreach (var node in cluster.Nodes) node.Data += "-new";
        await cluster.StartAsync();
        (await a.Client.PutAsync("users/3", "3")).MustBe(201);
        await page.SeesAsync("p", "resync");
        await page.SeesAsync("p", "put users/3");
    }
}
