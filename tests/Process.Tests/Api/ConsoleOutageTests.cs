using System.Text.RegularExpressions;
using Xunit.Abstractions;
using static OrleansKv.Processes.ConsoleTests;

namespace OrleansKv.Processes;

/// <summary>While nodes fail, the console states only what it knows.</summary>
public sealed class ConsoleOutageTests(ITestOutputHelper output) : ClusterTest(output)
{
    [ChromiumFact]
    public async Task A_watch_reports_a_node_that_hangs_and_shows_or_marks_every_change_that_it_missed()
    {
        var cluster = NewCluster(hasSilos: false, timing: DefaultTiming);
        var (a, b) = (cluster.A, cluster.B.Client);
        await cluster.StartAsync();
        Assert.Equal(0, (await KvCommand.RunAsync(cluster.Home, "history keep kept --count 9 --timeout 60")).Code);
        await using var page = await Browser.OpenAsync($"http://{a.Http}/_/ui#/watch");
        await page.SeesAsync(".watch", "Watching.");
        (await b.PutAsync("first", "1")).MustBe(201);
        await page.SeesAsync("td", "first");

        a.Pause();
        await page.SeesAsync(".watch [role=status]", "answer");
        await a.KillAsync();
        await cluster.NoticeLossAsync(a);
        foreach (var key in new[] { "kept", "plain" })
        {
            (await b.PutAsync(key, "\"one\"")).MustBe(201);
            (await b.PutAsync(key, "\"two\"")).MustBe(200);
            (await b.DeleteAsync(key)).MustBe(204);
        }
        a.Start();
        await page.SeesAsync("[data-event=delete]", "kept");
        await page.SeesAsync("[data-event=delete]", "plain");
        Assert.Equal("delete ,put two,put one", await RowsAsync("kept"));
        Assert.Equal("delete ,gap No history policy covered the key.", await RowsAsync("plain"));

        // Another cluster at the same address cannot resume the watch.
        await cluster.KillAsync();
        foreach (var node in cluster.Nodes) node.Data += "-new";
        await cluster.StartAsync();
        await page.SeesAsync("[data-event=resync]", "Any changes may be missing");

        Task<string> RowsAsync(string key) => page.EvaluateAsync($$"""
            [...document.querySelectorAll('tbody tr')].filter(row => row.cells[2].textContent === '{{key}}')
              .map(row => `${row.dataset.event} ${row.cells[4].textContent}`).join()
            """);
    }

    [ChromiumFact("nginx"), Tier(3)]
    public async Task Behind_a_proxy_one_node_that_hangs_is_not_taken_for_another_or_for_all()
    {
        var cluster = NewCluster(hasSilos: false, timing: DefaultTiming);
        await cluster.StartAsync();
        using var nginx = await Nginx.StartAsync(cluster.Nodes.Select(node => node.Http));
        await using var watch = await Browser.OpenAsync($"http://{nginx.Address}/_/ui#/watch");
        await using var page = await Browser.OpenAsync($"http://{nginx.Address}/_/ui");
        await watch.SeesAsync(".watch", "Watching.");
        await page.SeesAsync("h1", "All nodes are up");
        Assert.False(await page.ShowsAsync("#nodes a"));
        Assert.False(await page.ShowsAsync("article", "serves this page"));
        await page.RunAsync("""
            const title = document.querySelector('h1');
            window.titles = new Set();
            new MutationObserver(() => titles.add(title.textContent)).observe(title, { childList: true });
            """);

        var metrics = await Task.WhenAll(cluster.Nodes.Select(node => node.Client.GetAsync("/_/metrics")));
        var hung = cluster.Nodes.Where((_, i) => Regex.IsMatch(metrics[i].Body, @"(?m)^orleanskv_watchers\S* 1"))
            .Single();
        hung.Pause();
        await cluster.NoticeLossAsync(hung);
        (await cluster.AllBut(hung)[0].Client.PutAsync("meanwhile", "1")).MustBe(201);
        await page.SeesAsync(".summary", "2 of 3 nodes serve all keys.");
        await watch.SeesAsync("td", "meanwhile");
        Assert.DoesNotMatch("does not answer", await page.EvaluateAsync("[...titles].join()"));

        await cluster.KillAsync();
        await page.SeesAsync("#notice", "A proxy answered with status 50");
        await page.SeesAsync(".summary", "No answer at this address");
        foreach (var node in cluster.Nodes) await page.SeesAsync(Card(node.Name), "Not known");
    }

    [ChromiumFact]
    public async Task A_stopping_node_is_not_called_starting_and_a_sign_in_page_does_not_freeze_the_status()
    {
        var cluster = NewCluster(hasSilos: false, names: "A");
        await cluster.StartAsync();
        await using var page = await Browser.OpenAsync($"http://{cluster.A.Http}/_/ui");
        await page.SeesAsync("h1", "All nodes are up");
        // A real node stops between two requests of the page.
        await page.RunAsync("""
            window.send = fetch;
            window.fetch = async (path, options) => path !== '/_/cluster' ? send(path, options) : Response.json(
              { ...await (await send(path, options)).json(), ready: false, problemCode: 'stopping' });
            """);
        await page.SeesAsync(Card("A"), "Stopping");
        await page.RunAsync("fetch = async () => new Response('<p>', { headers: { 'Content-Type': 'text/html' } })");
        await page.SeesAsync("#notice", "A proxy answered instead of the node");
        await page.RunAsync("fetch = send");
        await page.SeesAsync("h1", "All nodes are up");

        Assert.Equal(0, (await KvCommand.RunAsync(cluster.Home, "set page <p>stored --type text/html")).Code);
        await page.GoToAsync("#/keys/page");
        await page.SeesAsync("pre.value", "<p>stored");
    }

    [ChromiumFact]
    public async Task With_tokens_the_page_starts_at_the_allowed_keys_and_a_rejection_is_not_a_node_that_is_down()
    {
        var tls = new { cluster = SecuredCluster.Name };
        var secured = new SecuredCluster { Nodes = new(timing: PatientCluster.Timing, hasSilos: false, tls: tls) };
        await using var cluster = secured.Nodes;
        await secured.InitializeAsync();
        var web = await secured.OkAsync("token create web --role write --prefix app/ --timeout 60");
        var shop = await secured.OkAsync("token create shop --role read --application shop --timeout 60");
        await secured.OkAsync("set app/mine 1");
        await secured.OkAsync("set basket 1 --application shop");
        await using var page = await Browser.OpenAsync($"https://{cluster.A.Http}/_/ui#/keys");
        await page.ReplaceAsync("input[name=token]", $"\u201c{web}\u201d");
        await page.SeesAsync("dialog", "The token is malformed");
        await SignInAsync(web);
        await page.SeesAsync("[role=treeitem]", "app/mine");
        await OpenViewAsync(page, "Watch");
        await page.SeesAsync("input[name=prefix]", "app/");
        await page.SeesAsync(".watch", "Watching.");

        await OpenViewAsync(page, "Keys");
        await secured.OkAsync("token revoke web --timeout 60");
        await page.ClickAsync("dialog button", "Cancel");
        await page.SeesAsync("#notice", "You are not signed in.");
        Assert.False(await page.ShowsAsync("#nodes .gone"));
        await page.ClickAsync("button", "Refresh");
        await SignInAsync(shop);
        await page.SeesAsync("[role=treeitem]", "basket");
        await OpenViewAsync(page, "Cluster");
        await page.SeesAsync("h1", "All nodes are up");

        await Task.WhenAll(cluster.B.KillAsync(), cluster.C.KillAsync());
        await page.SeesAsync("h1", "Node A is up, but reaches no majority");
        await page.SeesAsync(Card("A"), "No majority");
        await page.SeesAsync(Card("B"), "Not known");
        await page.SeesAsync("#notice", "A does not reach a majority");

        async Task SignInAsync(string token)
        {
            await page.ReplaceAsync("input[name=token]", token);
            await page.ClickAsync("dialog button", "Sign in");
        }
    }
}
