namespace OrleansKv.Processes;

/// <summary>On a cluster of its own: after a change of the voters, new keys no longer begin at revision 1.</summary>
public sealed class ConsoleDiskTests(CommandLine kv) : IClassFixture<CommandLine>
{
    /// <remarks>docs/operations.md, Replacing a disk.</remarks>
    [ChromiumFact]
    public async Task The_new_disk_of_a_node_is_filled_after_a_confirmation()
    {
        await kv.OkAsync("set kept-on-others before");
        await using var page = await Browser.OpenAsync(ConsoleTests.ConsoleOf(kv, "A"));
        await page.SeesAsync("article[data-node=C] dl", "Keys1");
        await kv.OkAsync("server stop C");
        kv.MoveDataAway("C");
        await kv.RunAsync("server start C");
        await page.SeesAsync(ConsoleTests.Card("C"), "No vote");
        Assert.False(await page.ShowsAsync("article[data-node=C] dl", "Keys1"));

        // The node with the empty disk does not take the others for non-voters, in its console or in its status.
        await page.ClickAsync("#nodes a", "C");
        await page.SeesAsync("#nodes b", "C");
        await page.SeesAsync(ConsoleTests.Card("C"), "No vote");
        foreach (var node in new[] { "A", "B" })
        {
            await page.SeesAsync(ConsoleTests.Card(node), "Up");
            Assert.False(await page.ShowsAsync($"article[data-node={node}] button"));
        }
        await Poll.UntilAsync("C sees the voters", async () => "up,up,self" == await page.EvaluateAsync(
            "fetch('/_/cluster').then(r => r.json()).then(status => status.nodes.map(node => node.state).join())"));

        await page.ClickAsync("#nodes a", "A");
        await page.SeesAsync("#nodes b", "A");
        await page.ClickAsync("article button", "Fill the new disk of C");
        // The first request is lost, and the second rejected, which says nothing about the first.
        await page.RunAsync("""
            const send = fetch;
            let attempts = 0;
            window.fetch = async (path, options) => {
              if (options.method !== 'POST' || ++attempts > 2) return send(path, options);
              if (attempts === 1) throw new TypeError('The request is lost.');
              return Response.json({ title: 'Too many requests.' }, { status: 429 });
            };
            """);
        await page.ClickAsync("dialog button", "Fill the disk of C");
        await page.ClickAsync("dialog button", "Try again");
        await page.SeesAsync("dialog", "Too many requests.");
        await page.SeesAsync("dialog", "The outcome is unknown");
        await Poll.UntilAsync("C has its vote", async () =>
        {
            // A node that is too slow for the decision is asked again, as a person would.
            if (await page.ShowsAsync("dialog button", "Try again"))
                await page.ClickAsync("dialog button", "Try again");
            return await page.ShowsAsync("h1", "All nodes are up");
        });
        Assert.Equal("before", await kv.OkAsync("get kept-on-others --server C"));
    }
}
