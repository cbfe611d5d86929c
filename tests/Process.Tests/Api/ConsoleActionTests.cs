using System.Text.Json;
using static OrleansKv.Processes.ConsoleTests;

namespace OrleansKv.Processes;

/// <summary>An action in the console changes only what it shows, and a view keeps its place.</summary>
public sealed class ConsoleActionTests(CommandLine kv) : IClassFixture<CommandLine>
{
    private const string Row = "[role=treeitem] > .row";

    [ChromiumFact]
    public async Task A_file_is_uploaded_and_downloaded_byte_for_byte_unless_the_form_says_otherwise()
    {
        const string Json = "  {\"a\": 1}\n";
        await using var page = await OpenAsync("#/keys");
        await page.ClickAsync("button", "New key");
        await page.RunAsync("""
            const address = URL.createObjectURL;
            URL.createObjectURL = blob => address(window.downloaded = blob);
            HTMLAnchorElement.prototype.click = () => {};
            """);
        await page.ReplaceAsync("input[name=key]", "exact");
        await ChooseAsync("commented.json", "// why\n{}");
        await page.SeesAsync(".hint", "The file will be converted");
        await ChooseAsync("exact.json", Json);
        await Poll.UntilAsync("no conversion is announced", async () => !await page.ShowsAsync(".hint", "converted"));
        await page.ClickAsync("button", "Create");
        await page.SeesAsync(".facts", "application/json");
        await page.ClickAsync("button", "Download");
        Assert.Equal(Json, await page.EvaluateAsync("downloaded.text()"));

        async Task ChooseAsync(string name, string text)
        {
            await File.WriteAllTextAsync(Path.Combine(kv.Home, name), text);
            await page.ChooseAsync("input[name=file]", Path.Combine(kv.Home, name));
        }
    }

    [ChromiumFact]
    public async Task An_expiry_changes_only_as_the_user_has_seen_and_chosen()
    {
        await kv.OkAsync("history keep timed --count 9");
        await kv.OkAsync("set timed first --ttl 5400");
        await using var page = await OpenAsync("#/keys/timed");
        await page.ClickAsync(".detail button", "Set expiry");
        var first = await ExpiryAsync();
        await page.ClickAsync("dialog button", "Set expiry");
        await page.ClickAsync("button", "Edit");
        await SaveAsync("second");
        await page.SeesAsync("pre.value", "second");
        Assert.Equal(first, await ExpiryAsync());

        await page.ClickAsync("button", "Edit");
        await kv.OkAsync("set timed theirs");
        await SaveAsync("third");
        await page.SeesAsync(".conflict", "Expires: Never");
        await page.SeesAsync(".conflict button", "Replace it with mine, and expire on");
        await page.ClickAsync(".conflict button", "Replace it with mine, and never expire");
        await page.SeesAsync(".facts", "ExpiresNever");

        foreach (var keepsTheirs in new[] { false, true })
        {
            await page.ClickAsync("button", "Edit");
            await kv.OkAsync("set timed theirs --ttl 7000");
            var theirs = await ExpiryAsync();
            await SaveAsync("mine");
            await page.SeesAsync(".conflict", "Expires: In 1 h 5");
            await page.ClickAsync(".conflict button", keepsTheirs ? "and expire on" : "and never expire");
            await page.SeesAsync(".facts", "Revision");
            Assert.Equal(keepsTheirs ? theirs : "null", await ExpiryAsync());
        }

        await page.ClickAsync(".detail button", "History");
        await page.ClickAsync(".revisions tr:last-child button", "Compare");
        await page.SeesAsync(".diff del", "first");
        await page.ClickAsync("button", "Revert to revision");
        await page.SeesAsync("dialog", "The expiry of that revision returns. Expires: In 1 h 2");
        await page.ClickAsync("dialog button", "Revert");
        await page.SeesAsync(".facts", "In 1 h 2");
        Assert.Equal(first, await ExpiryAsync());

        await page.ClickAsync(".detail button", "Set expiry");
        await page.ReplaceAsync("input[name=amount]", "5.5");
        await page.ClickAsync("dialog button", "Set expiry");
        await page.SeesAsync(".facts", "In 5 h");

        Task<string> ExpiryAsync() => page.EvaluateAsync(
            "fetch('/timed?raw', { cache: 'no-store' }).then(response => `${response.headers.get('Expires-At')}`)");

        async Task SaveAsync(string text)
        {
            await page.ReplaceAsync("textarea", text);
            await page.ClickAsync("button", "Save");
        }
    }

    [ChromiumFact]
    public async Task A_delete_shows_its_whole_prefix_and_finishes_or_says_that_it_has_not()
    {
        var folder = $"large/{new string('x', 200)}/";
        await ImportAsync(Enumerable.Range(0, 1100).Select(i => $"{folder}{i}").Append("bystander"));
        await using var page = await OpenAsync("#/keys");
        await page.ClickAsync("button", "Delete keys");
        await page.RunAsync("""
            const send = fetch;
            fetch = (path, options) => options.method === 'POST' ? Promise.reject(new Error()) : send(path, options);
            """);
        await page.ReplaceAsync("input[name=prefix]", folder);
        await page.ClickAsync(".detail button", "Delete");
        await page.SeesAsync("dialog", "keeps a history");
        Assert.True(await FitsAsync(page, "dialog", folder));
        await page.ClickAsync("dialog button", "Delete");
        await page.SeesAsync(".detail", "Not finished: stopped after at least 0 keys");

        await page.ReloadAsync();
        await page.SeesAsync("#deletion", "Not finished");
        await page.RunAsync("""
            const send = fetch;
            window.steps = [];
            window.fetch = async (path, options) => {
              if (options.method === 'POST' && steps.push(path) === 1) await new Promise(go => { window.go = go; });
              return send(path, options);
            };
            """);
        await page.ClickAsync("#deletion button", "Try again");
        await page.ClickAsync("dialog button", "Delete");
        await page.SeesAsync("#deletion", "Deleting …");
        await page.ClickAsync(Row, "bystander");
        await OpenViewAsync(page, "Cluster");
        Assert.True(await page.AsksBeforeReloadAsync());
        await page.RunAsync("go()");
        await page.SeesAsync("#deletion", "Deleted 1,100 keys.");
        Assert.DoesNotContain("large/", await kv.OkAsync("ls"), StringComparison.Ordinal);
        Assert.DoesNotMatch("=(&|,|$)", await page.EvaluateAsync("steps.join()"));
    }

    [ChromiumFact]
    public async Task A_watch_shows_what_was_written_during_a_pause_keeps_its_prefix_and_counts_dropped_rows()
    {
        await using var page = await OpenAsync("#/watch");
        await page.ReplaceAsync("input[name=prefix]", new string('x', 2000));
        await page.ClickAsync("button", "Watch");
        await page.SeesAsync(".watch", "Not watching.");
        await page.ReplaceAsync("input[name=prefix]", "seen/");
        await page.ClickAsync("button", "Watch");
        await page.SeesAsync(".watch", "Watching.");
        await kv.OkAsync("set seen/before 1");
        await page.SeesAsync(".watch td", "seen/before");
        await page.ClickAsync("button", "Pause");
        await kv.OkAsync("set seen/paused 1");
        await page.ClickAsync("button", "Continue");

        await page.ClickAsync(".watch td a", "seen/paused");
        await page.SeesAsync("h1.key", "seen/paused");
        await kv.OkAsync("mset unseen 1 seen/away 1");
        await page.RunAsync("history.back()");
        await page.SeesAsync(".watch td", "seen/away");
        Assert.Equal("3", await page.EvaluateAsync("`${document.querySelectorAll('tbody tr').length}`"));

        await OpenViewAsync(page, "Cluster");
        await page.ReloadAsync();
        await OpenViewAsync(page, "Watch");
        await page.SeesAsync("input[name=prefix]", "seen/");
        await page.SeesAsync(".watch", "Watching.");
        await ImportAsync(Enumerable.Range(0, 350).Select(i => $"seen/{i}"));
        await page.SeesAsync(".dropped", "Only the newest 300 rows are shown. Older rows dropped: 50.");
    }

    [ChromiumFact]
    public async Task The_tree_keeps_its_place_offers_its_folder_and_shows_whole_names()
    {
        var name = $"place/long/{new string('y', 150)}";
        await ImportAsync([.. Enumerable.Range(100, 150).Select(i => $"place/many/{i}"), $"{name}-1", $"{name}-2"]);
        await using var page = await OpenAsync("#/keys");
        await page.ReplaceAsync("input[aria-label=Prefix]", "place/*");
        await page.ClickAsync(Row, "many/");
        await page.ClickAsync(Row, "Show more");
        await page.ClickAsync(Row, "249");
        await page.SeesAsync("h1.key", "place/many/249");
        await OpenViewAsync(page, "Cluster");
        await page.ReloadAsync();
        await OpenViewAsync(page, "Keys");
        await page.SeesAsync(Row, "249");
        await page.SeesAsync("input[aria-label=Prefix]", "place/");
        Assert.Equal("True", await page.EvaluateAsync("document.querySelector('.tree').scrollTop > 1000"));

        Assert.Equal("place/many/", await NewKeyAsync());
        await page.ClickAsync(Row, "long/");
        Assert.Equal("place/long/", await NewKeyAsync());
        await page.ReplaceAsync("input[aria-label=Find]", "yyy");
        await page.SeesAsync(Row, $"{name}-2");
        Assert.True(await FitsAsync(page, ".tree bdi", $"{name}-2"));

        async Task<string> NewKeyAsync()
        {
            await page.ClickAsync("button", "New key");
            await page.SeesAsync("input[name=key]");
            var key = await page.EvaluateAsync("document.querySelector('input[name=key]').value");
            await page.ClickAsync("button", "Cancel");
            return key;
        }
    }

    [ChromiumFact]
    public async Task An_unknown_view_shows_the_cluster_and_a_free_lock_is_still_followed()
    {
        await using var page = await OpenAsync("#/constructor");
        await page.SeesAsync("h1", "All nodes are up");
        await kv.OkAsync("set locks/followed/holder first --ttl 3600");
        await page.GoToAsync("#/keys/locks/followed/holder");
        await page.SeesAsync(".lock", "held by first");
        await kv.OkAsync("del locks/followed/holder");
        await page.SeesAsync(".detail", "There is no such key.");
        await kv.OkAsync("set locks/followed/holder second --ttl 3600");
        await page.SeesAsync(".lock", "held by second");
    }

    [ChromiumFact("curl")]
    public async Task The_API_page_has_requests_to_copy_and_a_link_back()
    {
        await using var page = await OpenAsync("");
        await page.ClickAsync("a", "plain HTTP");
        await page.SeesAsync("a", "Back to the console");
        Assert.False(await page.ShowsAsync("p, dd", "`"));
        await RunExampleAsync("put");
        Assert.Contains("""
            "value":{"name": "Ada"}
            """, await RunExampleAsync("get"), StringComparison.Ordinal);
        await page.ClickAsync("a", "Back to the console");
        await page.SeesAsync("h1", "All nodes are up");

        async Task<string> RunExampleAsync(string operation)
        {
            var command = await page.EvaluateAsync($"document.querySelector('#{operation} + p + pre').textContent");
            return (await ProgramRun.EndAsync(new("sh", ["-c", command]))).Output;
        }
    }

    /// <summary>Whether the element with this text shows all of it, without scrolling sideways.</summary>
    private static async Task<bool> FitsAsync(Browser page, string selector, string text) => bool.Parse(
        await page.EvaluateAsync($$"""
            { const { scrollWidth, clientWidth } = [...document.querySelectorAll('{{selector}}')]
                .find(element => element.textContent.includes('{{text}}'));
              clientWidth > 0 && scrollWidth <= clientWidth; }
            """));

    private Task<string> ImportAsync(IEnumerable<string> keys) => kv.OkAsync(
        "import -", string.Join('\n', keys.Select(key => JsonSerializer.Serialize(new { key, value = 1 }))));

    private Task<Browser> OpenAsync(string fragment) => Browser.OpenAsync(ConsoleOf(kv, "A") + fragment);
}
