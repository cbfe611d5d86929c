using System.Text;
using System.Text.Json;
using OrleansKv.Client;

namespace OrleansKv.Processes;

/// <summary>The three-node scenario with nothing but the console in a browser, and kv to stop nodes.</summary>
public sealed class ConsoleTests(CommandLine kv) : IClassFixture<CommandLine>
{
    [ChromiumFact]
    public async Task A_key_that_is_created_at_one_node_is_read_changed_and_deleted_at_others()
    {
        await using var page = await Browser.OpenAsync(ConsoleOf("A"));
        await OpenViewAsync(page, "Keys");
        await CreateAsync(page, "greetings/first", "\"hello\"");
        await page.SeesAsync("pre.value", "\"hello\"");

        await OpenNodeAsync(page, "B");
        await page.SeesAsync("pre.value", "\"hello\"");
        await page.ClickAsync("button", "Edit");
        await page.ClickAsync("textarea");
        await kv.OkAsync("upd greetings/first hi --server C");
        await page.ClickAsync("button", "Save");
        await page.SeesAsync(".conflict pre", "hi");
        await page.ClickAsync("button", "Replace it with mine");
        await page.SeesAsync(".facts", "Revision3");
        Assert.Equal("\"hello\"", await kv.OkAsync("get greetings/first --server C"));

        await OpenNodeAsync(page, "C");
        await page.ClickAsync(".detail button", "Delete");
        await page.ClickAsync("dialog button", "Delete");
        await page.SeesAsync(".detail", "There is no such key.");
        Assert.Equal(2, (await kv.RunAsync("get greetings/first --server A")).Code);
    }

    [ChromiumFact]
    public async Task A_history_shows_the_difference_and_reverts_a_write_and_a_delete_but_no_unseen_change()
    {
        // One more than the numbers of JavaScript can tell apart.
        const string Good = """{"id":9007199254740993}""";
        await kv.OkAsync("history keep kept/ --count 5");
        await kv.OkAsync("set kept/app @- --type application/json", Good);
        await kv.OkAsync("set kept/app wrong");
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys/kept/app");
        await page.ClickAsync(".detail button", "History");
        await page.SeesAsync(".revisions .preview", Good);
        await page.SeesAsync(".diff del", "9007199254740993");
        await page.SeesAsync(".diff ins", "+wrong");

        await page.ClickAsync("button", "Revert to revision");
        await kv.OkAsync("del kept/app");
        await page.ClickAsync("dialog button", "Revert");
        await page.ClickAsync("dialog button", "Show the history");
        await page.SeesAsync(".revisions td", "Deleted");
        await page.SeesAsync(".diff del", "-wrong");
        await page.ClickAsync(".revisions tr:last-child button", "Compare");
        await page.SeesAsync(".diff del", "9007199254740993");
        await page.LoseNextAnswerAsync();
        await page.ClickAsync("button", "Revert to revision");
        await page.ClickAsync("dialog button", "Revert");
        await page.ClickAsync(".failure button", "Try again");
        await page.SeesAsync(".facts", "application/json");
        Assert.Equal(Good, await kv.OkAsync("get kept/app"));
        Assert.Equal(4, (await kv.OkAsync("history kept/app --json")).Split('\n').Length);
    }

    [ChromiumFact]
    public async Task A_value_that_has_expired_since_it_was_shown_is_not_reverted_to()
    {
        await kv.OkAsync("history keep lapsed --count 5");
        await kv.OkAsync("set lapsed brief --ttl 3600");
        await kv.OkAsync("set lapsed lasting");
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys/lapsed");
        await page.ClickAsync(".detail button", "History");
        await page.ClickAsync("button", "Revert to revision");
        // The node asks for a token, and the user takes two hours to find it.
        await page.RunAsync("""
            const [send, now] = [fetch, Date.now];
            window.fetch = async (path, options) => {
              if (options.method !== 'PUT') return send(path, options);
              [window.fetch, Date.now] = [send, () => now() + 2 * 3_600_000];
              return Response.json({ type: 'urn:orleanskv:unauthorized' }, { status: 401 });
            };
            """);
        await page.ClickAsync("dialog button", "Revert");
        await page.ReplaceAsync("input[name=token]", "token");
        await page.ClickAsync("dialog button", "Sign in");
        await page.SeesAsync(".failure", "This value has expired");
        Assert.Equal("lasting", await kv.OkAsync("get lapsed"));
    }

    [ChromiumFact]
    public async Task A_history_fits_a_phone_and_shows_only_the_changed_lines_of_a_long_value()
    {
        var middle = string.Join('\n', Enumerable.Range(0, 2200));
        await kv.OkAsync("history keep kept/ --count 5");
        foreach (var end in new[] { "old", "new" }) await kv.OkAsync("set kept/long @-", $"{end}\n{middle}\n{end}");
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys/kept/long");
        await page.ClickAsync(".detail button", "History");
        await page.SeesAsync(".diff ins", "+new");
        await page.ResizeAsync(390);
        await page.RunAsync("""
            const list = document.querySelector('.revisions');
            document.querySelector('.hint').textContent = [
              document.querySelectorAll('.diff del').length, list.scrollWidth <= list.clientWidth,
              list.querySelector('.preview').offsetWidth > 200, /:\d\d [A-Z]/.test(list.textContent)];
            """);
        await page.SeesAsync(".hint", "2,true,true,true");
    }

    [ChromiumFact]
    public async Task The_skip_link_focuses_the_content_and_keeps_the_view()
    {
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys");
        await page.SeesAsync("button", "New key");
        await page.RunAsync("document.querySelector('.skip').click()");
        Assert.Equal("main", await page.EvaluateAsync("document.activeElement.id"));
        Assert.Equal("#/keys", await page.EvaluateAsync("location.hash"));
        await page.SeesAsync("button", "New key");
    }

    [ChromiumFact]
    public async Task A_JSON_file_is_stored_as_it_is()
    {
        const string Json = """{"value": 5}""";
        var file = Path.Combine(kv.Home, "config.json");
        await File.WriteAllTextAsync(file, Json);
        await using var page = await Browser.OpenAsync(ConsoleOf("A"));
        await OpenViewAsync(page, "Keys");
        await page.ClickAsync("button", "New key");
        await page.ClickAsync("input[name=key]");
        await page.TypeAsync("config");
        await page.ChooseAsync("input[name=file]", file);
        await page.ClickAsync("button", "Create");
        await page.SeesAsync(".facts", "Revision1");
        Assert.Equal(Json, await kv.OkAsync("get config"));
    }

    [ChromiumFact]
    public async Task A_JSON_file_is_converted_as_by_kv_or_rejected_with_its_own_position()
    {
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys");
        var files = 0;
        foreach (var (text, encoding) in new[]
        {
            ("\uFEFF{\"a\": 1.0}", Encoding.UTF8), ("\uFEFF{\"a\": \"ü\"}", Encoding.Unicode),
            ("\uFEFF[1, 2]", Encoding.BigEndianUnicode),
            ("// why\r\n{\"url\": \"http://a/*b*/\", /* c */ \"n\": [9007199254740993,],}", Encoding.UTF8),
        })
        {
            await page.ClickAsync("button", "New key");
            await page.ReplaceAsync("input[name=key]", $"saved/{files}");
            var file = await SubmitAsync(encoding.GetBytes(text), isConverted: true);
            await page.SeesAsync("h1.key", $"saved/{files - 1}");
            await kv.OkAsync($"set by-kv @{file} --type application/json");
            Assert.Equal(await kv.OkAsync("get by-kv"), await kv.OkAsync($"get saved/{files - 1}"));
        }
        await page.ClickAsync("button", "New key");
        await page.ReplaceAsync("input[name=key]", "saved/wrong");
        foreach (var (text, why) in new[]
        {
            ("{\"a\": x}", "found x at line 1, column 7"), ("// c\n[1\n 2]", "found 2 at line 3, column 2"),
            ("1,\"ttl\":5", "expected the end"), ("# c\na: 1", "YAML"), ("[\"\u00fc\"]", "not valid UTF-8"),
            (new string('[', 1001) + new string(']', 1001), "nested deeper"), ("", "it is empty"),
            ("\0[\01\0]", "UTF-16 with no byte order mark"),
        })
        {
            await SubmitAsync(Encoding.Latin1.GetBytes(text), isConverted: false);
            await page.SeesAsync(".failure", why);
        }
        Assert.Equal(2, (await kv.RunAsync("get saved/wrong")).Code);

        async Task<string> SubmitAsync(byte[] content, bool isConverted)
        {
            var file = Path.Combine(kv.Home, $"saved{files++}.json");
            await File.WriteAllBytesAsync(file, content);
            await page.ChooseAsync("input[name=file]", file);
            if (isConverted) await page.SeesAsync(".hint", "will be converted"); // it moves the button when it appears
            await page.ClickAsync("button", "Create");
            return file;
        }
    }

    [ChromiumFact]
    public async Task The_syntax_check_agrees_with_the_parser_of_the_browser_on_random_text()
    {
        await using var page = await Browser.OpenAsync(ConsoleOf("A"));
        await page.SeesAsync(".views a");
        Assert.Equal("", await page.EvaluateAsync("""
            import('/_/ui/syntax.js').then(({ syntaxError }) => {
              const parts = [...'{}[][],,:: \n1"\\-', '"a"', '"a":', '"\\""', 'null', '1e+5', '01', '/**/', '\u00a0'];
              let seed = 1;
              const below = limit => (seed = seed * 48271 % 2147483647) % limit;
              const parses = text => { try { JSON.parse(text); return true; } catch { return false; } };
              const valid = ['{', '"a":', '[', '1', ',', '{', '}', ']', ',', '"b"', ':', '[', ']', '}'];
              return Array.from({ length: 10000 },
                () => valid.toSpliced(below(15), below(3) ** 3, ...Array.from({ length: below(3) },
                  () => parts[below(parts.length)])).join(''))
                .filter(text => parses(text) !== (syntaxError(text) === null)).slice(0, 5).join('\n');
            })
            """));
    }

    [ChromiumFact]
    public async Task An_unsaved_edit_is_discarded_only_if_the_user_agrees()
    {
        await kv.OkAsync("mset draft-a old draft-b other");
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys");
        await page.SeesAsync("[role=treeitem]", "draft-a");
        await EditAsync(page, "draft-a");
        await page.ReplaceAsync("textarea", "unsaved");
        Func<Task>[] waysOut =
        [
            () => page.ClickAsync("[role=treeitem]", "draft-b"), () => page.ClickAsync("[role=treeitem]", "draft-a"),
            () => page.ClickAsync("button", "New key"), () => page.ClickAsync("button", "Delete keys"),
            () => page.ClickAsync(".views a", "Cluster"), () => page.RunAsync("history.back()"),
        ];
        foreach (var leave in waysOut)
        {
            await leave();
            await page.ClickAsync("dialog button", "Keep editing");
            await Poll.UntilAsync(
                "the address is that of the edited key",
                async () => await page.EvaluateAsync("document.querySelector('dialog') ? '' : location.hash")
                    == "#/keys/draft-a");
            await page.SeesAsync("textarea", "unsaved");
        }
        Assert.True(await page.AsksBeforeReloadAsync());
        await page.ClickAsync("[role=treeitem]", "draft-b");
        await page.ClickAsync("dialog button", "Discard");
        await page.SeesAsync("pre.value", "other");

        await page.ClickAsync("button", "New key");
        await page.ReplaceAsync("textarea", "unsaved");
        await page.ClickAsync(".views a", "Watch");
        await page.ClickAsync("dialog button", "Discard");
        await page.SeesAsync(".watch", "Watching.");

        await EditAsync(page, "draft-a");
        await page.SeesAsync("textarea", "old");
        Assert.False(await page.AsksBeforeReloadAsync());
    }

    [ChromiumFact]
    public async Task A_late_response_to_a_change_does_not_discard_the_edit_of_another_key()
    {
        await kv.OkAsync("mset late-a old late-b other");
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys");
        await page.SeesAsync("[role=treeitem]", "late-a");
        await page.RunAsync("""
            const send = fetch;
            window.fetch = async (path, options) => {
              const response = await send(path, options);
              if (options.method === 'GET') return response;
              const body = await response.arrayBuffer();
              await new Promise(resolve => { window.respond = resolve; });
              return new Response(body.byteLength > 0 ? body : null, response);
            };
            """);
        Func<Task>[] changes =
        [
            async () =>
            {
                await page.ClickAsync("button", "Edit");
                await page.ReplaceAsync("textarea", "saved");
                await page.ClickAsync("button", "Save");
            },
            async () =>
            {
                await page.ClickAsync("button", "New key");
                await page.ReplaceAsync("input[name=key]", "late-c");
                await page.ClickAsync("button", "Create");
            },
            async () =>
            {
                await page.ClickAsync(".detail button", "Delete");
                await page.ClickAsync("dialog button", "Delete");
            },
        ];
        foreach (var change in changes)
        {
            await page.GoToAsync("#/keys/late-a");
            await page.SeesAsync("h1.key", "late-a");
            await change();
            await Poll.UntilAsync(
                "the response is held", async () => await page.EvaluateAsync("typeof respond") == "function");
            var isForm = await page.ShowsAsync("textarea");
            await page.GoToAsync("#/keys/late-b");
            if (isForm) await page.ClickAsync("dialog button", "Discard");
            await page.SeesAsync("pre.value", "other");
            await page.ClickAsync("button", "Edit");
            await page.ReplaceAsync("textarea", "unsaved");
            // The page replaces a view within 150 ms.
            await page.EvaluateAsync("respond(); respond = null; new Promise(end => setTimeout(end, 400, true))");
            await page.SeesAsync("textarea", "unsaved");
            Assert.True(await page.AsksBeforeReloadAsync());
            await page.ClickAsync("button", "Cancel");
        }
    }

    [ChromiumFact]
    public async Task The_editor_accepts_no_input_that_the_response_to_a_save_would_discard()
    {
        await kv.OkAsync("set slow-save old");
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys/slow-save");
        await page.ClickAsync("button", "Edit");
        await page.RunAsync("""
            const send = fetch;
            window.fetch = async (path, options) => {
              if (options.method !== 'PUT') return send(path, options);
              window.fetch = send;
              await new Promise((_, reject) => { window.fail = reject; });
            };
            """);
        await page.ReplaceAsync("textarea", "sent");
        await page.RunAsync("document.querySelector('form.editor').requestSubmit()"); // as Ctrl+Enter does
        await Poll.UntilAsync("the request is held", async () => await page.EvaluateAsync("typeof fail") == "function");
        await page.TypeAsync(" too late");
        Assert.Equal("sent", await page.EvaluateAsync("document.querySelector('textarea').value"));

        await page.RunAsync("fail(new TypeError('The request is lost.'))");
        await page.SeesAsync("button", "Try again");
        await page.TypeAsync(" again");
        await page.ClickAsync("button", "Save");
        await page.SeesAsync("pre.value", "sent again");
    }

    [ChromiumFact]
    public async Task A_late_response_to_a_change_does_not_close_the_form_that_deletes_keys()
    {
        await kv.OkAsync("set slow-delete old");
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys/slow-delete");
        await page.ClickAsync(".detail button", "Delete");
        await page.RunAsync("""
            const send = fetch;
            window.fetch = async (path, options) => {
              const response = await send(path, options);
              if (options.method === 'DELETE') await new Promise(resolve => { window.respond = resolve; });
              return response;
            };
            """);
        await page.ClickAsync("dialog button", "Delete");
        await Poll.UntilAsync(
            "the response is held", async () => await page.EvaluateAsync("typeof respond") == "function");
        await page.ClickAsync("button", "Delete keys");
        await page.SeesAsync("h1", "Delete keys");
        // The page replaces a view within 150 ms.
        await page.EvaluateAsync("respond(); new Promise(end => setTimeout(end, 400, true))");
        Assert.True(await page.ShowsAsync("input[name=prefix]"));
    }

    [ChromiumFact]
    public async Task After_the_Back_button_the_list_names_the_application_whose_keys_are_shown()
    {
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}?application=shop#/keys");
        await page.SeesAsync(".views select", "shop");
        await page.RunAsync("""
            document.querySelector('h1').textContent = 'The first page';
            const list = document.querySelector('.views select');
            list.value = '';
            list.dispatchEvent(new Event('change'));
            """);
        await page.SeesAsync("h1", "Choose a key");

        // The browser restores the page from its back/forward cache, or else loads it again.
        await page.RunAsync("history.back()");
        await page.SeesAsync(".views select", "shop");
        Assert.Equal("shop", await page.EvaluateAsync("document.querySelector('.views select').value"));
    }

    [ChromiumFact]
    public async Task An_editor_that_the_Back_button_restores_protects_further_edits()
    {
        await kv.OkAsync("set restored old");
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys/restored");
        await page.ClickAsync("button", "Edit");
        await page.ReplaceAsync("textarea", "discarded");
        // Stands for the list of applications, after which the back/forward cache keeps the page as it is.
        await page.RunAsync("void import('/_/ui/unsaved.js').then(({ mayLeave }) => mayLeave())");
        await page.ClickAsync("dialog button", "Discard");
        await Poll.UntilAsync(
            "the question is answered",
            async () => await page.EvaluateAsync("typeof document.querySelector('dialog')?.id") == "undefined");
        await page.RunAsync("location.href = '?application=shop#/keys'");
        await page.SeesAsync("h1", "Choose a key");
        await page.RunAsync("history.back()");
        await page.SeesAsync("h1.key", "restored");
        if (!await page.ShowsAsync("textarea")) await page.ClickAsync("button", "Edit"); // it was loaded again

        await page.ReplaceAsync("textarea", "unsaved");
        await page.ClickAsync("button", "New key");
        await page.ClickAsync("dialog button", "Keep editing");
        await page.SeesAsync("textarea", "unsaved");
    }

    [ChromiumFact]
    public async Task A_conflict_is_reported_even_if_the_newer_value_cannot_be_read()
    {
        await kv.OkAsync("set contested old");
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys/contested");
        await page.ClickAsync("button", "Edit");
        await page.ReplaceAsync("textarea", "mine");
        await kv.OkAsync("set contested theirs");
        await page.RunAsync("""
            const send = fetch;
            window.fetch = async (path, options) => {
              if (!path.endsWith('&raw')) return send(path, options);
              window.fetch = send;
              throw new TypeError('The request is lost.');
            };
            """);
        await page.ClickAsync("button", "Save");
        await page.ClickAsync(".failure button", "Try again");
        await page.SeesAsync(".conflict pre", "theirs");
        await page.SeesAsync("textarea", "mine");
    }

    [ChromiumFact]
    public async Task The_tree_explains_why_a_key_is_larger_than_its_value()
    {
        await kv.OkAsync("history keep sized/ --count 5");
        foreach (var value in new[] { "first", "second" }) await kv.OkAsync($"set sized/key {value}");
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys/sized/key");
        await page.SeesAsync(".facts", "Value size6 B");
        await page.SeesAsync(".legend", "Sizes include the names of keys and their histories.");
        await page.SeesAsync("[data-path='sized/key'] small[title^='Name 9 B, value 6 B, history ']");
    }

    [ChromiumFact]
    public async Task The_type_of_a_new_value_follows_what_is_typed()
    {
        await using var page = await Browser.OpenAsync(ConsoleOf("B"));
        await OpenViewAsync(page, "Keys");
        await CreateAsync(page, "typed/text", "hello world");
        await page.SeesAsync(".facts", "text/plain");
        await CreateAsync(page, "typed/json", """{"on": true}""");
        await page.SeesAsync(".facts", "application/json");
        Assert.Equal("hello world", await kv.OkAsync("get typed/text"));
    }

    [ChromiumFact]
    public async Task Folders_are_listed_with_their_sizes_searched_and_deleted()
    {
        var lines = Enumerable.Range(0, 160).Select(i =>
            $"{{\"key\":\"t/{(i < 120 ? 'a' : 'b')}/{i}\",\"value\":1}}\n");
        await kv.OkAsync("import -", string.Concat(lines));
        await using var page = await Browser.OpenAsync(ConsoleOf("A"));
        await OpenViewAsync(page, "Keys");
        await page.ClickAsync("[role=treeitem] .row", "t/");
        await page.SeesAsync("[role=treeitem] .row", "a/120 keys · 850 B");
        await page.ClickAsync("[role=treeitem] .row", "b/40 keys");
        await page.ClickAsync("button", "Delete keys");
        await page.ClickAsync(".detail button", "Delete");
        await page.RunAsync("""
            const send = fetch;
            window.fetch = async (path, options) => {
              const response = await send(path, options);
              if (options.method !== 'POST') return response;
              window.fetch = send;
              throw new TypeError('The response is lost.');
            };
            """);
        await page.ClickAsync("dialog button", "Delete");
        await page.ClickAsync(".detail button", "Try again");
        await page.ClickAsync("dialog button", "Delete");

        // Only the receipt of the lost step still knows the count.
        await page.SeesAsync(".detail", "Deleted 40 keys.");
        Assert.Equal("t/a/", await kv.OkAsync("ls t/"));
        await page.ReplaceAsync("input[aria-label=Find]", "A/119");
        await page.SeesAsync("[role=treeitem] .row", "t/a/119");
        await kv.OkAsync($"backup {kv.Home}/console.backup");
        await OpenViewAsync(page, "Cluster");
        await page.SeesAsync(".backup", "Last backup: ");
    }

    /// <summary>A browser has six connections to a node, and each watch takes one.</summary>
    [ChromiumFact]
    public async Task Many_tabs_that_watch_all_show_changes_and_leave_connections_to_other_pages()
    {
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/watch");
        await page.SeesAsync(".watch", "Watching.");
        for (var i = 0; i < 7; i++) await page.OpenCopyAsync();
        // One more than the numbers of JavaScript can tell apart.
        await kv.OkAsync("set watched 9007199254740993 --type application/json");
        await page.SeesAsync(".watch .preview", "9007199254740993");
        await OpenViewAsync(page, "Cluster");
        await page.SeesAsync("h1", "All nodes are up");
    }

    [ChromiumFact]
    public async Task Without_a_majority_the_page_does_not_say_that_others_serve()
    {
        await using var page = await Browser.OpenAsync(ConsoleOf("A"));
        await kv.OkAsync("server kill B");
        await page.SeesAsync("article[data-node=B] .problem", "The other nodes serve its keys.");
        await page.SeesAsync("article[data-node=A] .silo", "Active · gateway 127.0.0.1:");
        await kv.OkAsync("server kill C");
        await page.SeesAsync(Card("A"), "No majority");
        await page.SeesAsync("article[data-node=C] .problem", "No answer");
        Assert.False(await page.ShowsAsync(".problem", "serve its keys"));
        await kv.OkAsync("up --detach");
    }

    [ChromiumFact]
    public async Task A_change_of_an_expiring_key_whose_answer_was_lost_is_recognized_when_it_is_tried_again()
    {
        await kv.OkAsync("set expiring old --ttl 3600");
        await using var page = await Browser.OpenAsync(ConsoleOf("A"));
        await OpenViewAsync(page, "Keys");
        await page.ClickAsync("[role=treeitem]", "expiring");
        await page.ClickAsync("button", "Edit");
        await page.ClickAsync("textarea");
        await page.TypeAsync("new");
        await page.LoseNextAnswerAsync();
        await page.ClickAsync("button", "Save");
        await page.ClickAsync(".failure button", "Try again");
        await page.SeesAsync(".facts", "Revision2");
    }

    [ChromiumFact]
    public async Task A_node_that_stops_is_shown_as_down_until_it_is_back_and_the_others_continue()
    {
        await using var page = await Browser.OpenAsync(ConsoleOf("A"));
        foreach (var node in new[] { "A", "B", "C" }) await page.SeesAsync(Card(node), "Up");
        await page.SeesAsync("h1", "All nodes are up");

        await kv.OkAsync("server stop B");
        await page.SeesAsync(Card("B"), "Down");
        await page.SeesAsync(".summary", "2 of 3 nodes serve all keys.");
        await OpenViewAsync(page, "Keys");
        await CreateAsync(page, "set-without-b", "1");
        await page.SeesAsync(".facts", "Revision1");

        await kv.OkAsync("server start B");
        await OpenViewAsync(page, "Cluster");
        await page.SeesAsync("h1", "All nodes are up");
        await OpenViewAsync(page, "Keys");
        await OpenNodeAsync(page, "B");
        await page.ClickAsync("[role=treeitem]", "set-without-b");
        await page.SeesAsync(".facts", "Revision1");
    }

    [ChromiumFact]
    public async Task The_page_says_that_its_own_node_is_gone_and_continues_when_it_is_back()
    {
        await using var page = await Browser.OpenAsync(ConsoleOf("C"));
        await page.SeesAsync("h1", "All nodes are up");
        await kv.OkAsync("server stop C");
        await page.SeesAsync("h1", "Node C does not answer");
        await page.SeesAsync(".summary", "Nothing is known about the other nodes.");
        Assert.False(await page.ShowsAsync(".problem", "serve its keys"));
        await page.SeesAsync(Card("A"), "Not known");
        await kv.OkAsync("server start C");
        await page.SeesAsync("h1", "All nodes are up");
    }

    [ChromiumFact]
    public async Task Keys_and_locks_are_shown_as_they_are_and_no_edit_spoils_a_value()
    {
        using var store = new HttpKeyValueClient(new() { Nodes = { new(ConsoleOf("A").Replace("_/ui", "")) } });
        await using var page = await Browser.OpenAsync(ConsoleOf("A"));
        await NamesDifferAndColonsMakeFoldersAsync(page, store);
        await SavingWithoutAChangeWritesNothingAsync(page, store);
        await BrokenHashesAndListsAreRefusedAsync(page, store);
        await OnlyTheHolderThatWasShownLosesItsLockAsync(page, store);
    }

    private static async Task NamesDifferAndColonsMakeFoldersAsync(Browser page, IKeyValueClient store)
    {
        (string Key, string Shown)[] names =
        [
            ("Currency ", @"Currency\u{20}"), (" Currency", @"\u{20}Currency"), ("a\u00a0b", @"a\u{a0}b"),
            ("cafe\u0301", @"cafe\u{301}"), (@"x\u{20}", @"x\u{5c}u{20}"), ("2030-01-31T12:00:00Z", "31T12:00:00Z"),
        ];
        foreach (var (key, _) in names) await store.SetAsync($"app:user/7:{key}", 1);
        await OpenViewAsync(page, "Keys");
        foreach (var folder in new[] { "app:", "app:user/", "app:user/7:" })
            await page.ClickAsync($"[data-folder][data-path='{folder}'] > .row");
        foreach (var (_, shown) in names) await page.SeesAsync("[aria-level='4']:not([data-folder])", shown);
    }

    private static async Task SavingWithoutAChangeWritesNothingAsync(Browser page, IKeyValueClient store)
    {
        foreach (var (key, text, type) in new[]
        {
            ("same-json", """{"a":1,"b":{"c":2}}""", Value.Json), ("same-text", "a\r\nb\nc\r", Value.PlainText),
        })
        {
            await store.TrySetAsync(key, new Value(Encoding.UTF8.GetBytes(text), type));
            await EditAsync(page, key);
            await page.ClickAsync("button", "Save");
            await page.SeesAsync(".facts", "Revision");
            Assert.True(await page.ShowsAsync(".facts", "Revision1"));
        }
    }

    private static async Task BrokenHashesAndListsAreRefusedAsync(Browser page, IKeyValueClient store)
    {
        foreach (var (kind, good, bad) in new (string, string, (string Text, string Why)[])[]
        {
            ("hash", """{"age":"37","photo":"base64:AP8="}""",
            [
                ("""{"age":37}""", "37 needs quotes"), ("""{"a":null,"a":"1"}""", "null needs quotes"),
                ("""["a"]""", "not an object"), ("""{"base64:?":"1"}""", "not base64"), ("{}", "no empty hash"),
            ]),
            ("list", """["37"]""", [("""["a",["b"]]""", "nested"), ("""["\ud83d"]""", "surrogate"), ("[", "not JSON")]),
        })
        {
            await store.TrySetAsync(kind, new Value("[]"u8.ToArray(), $"application/vnd.orleanskv.{kind}+json"));
            await EditAsync(page, kind);
            foreach (var (text, why) in bad)
            {
                await page.ReplaceAsync("textarea", text);
                await page.ClickAsync("button", "Save");
                await page.SeesAsync(".failure", why);
            }
            await page.ReplaceAsync("textarea", good);
            await page.ClickAsync("button", "Save");
            await page.SeesAsync(".facts", "Revision2");
        }
    }

    private static async Task OnlyTheHolderThatWasShownLosesItsLockAsync(Browser page, IKeyValueClient store)
    {
        const string Key = "locks/job/holder";
        Task HoldAsync(string holder, int token) => store.SetAsync(
            Key, new { value = holder, id = holder, token }, new() { TimeToLive = TimeSpan.FromHours(1) });
        await HoldAsync("first", 7);
        await page.GoToAsync($"#/keys/{Key}");
        await page.SeesAsync(".lock", "The lock job is held by first, with the token 7.");
        await page.ClickAsync("button", "Break the lock");
        await HoldAsync("second", 9);
        await page.ClickAsync("dialog button", "Break the lock");
        await page.ClickAsync("dialog button", "Show the lock");
        await page.SeesAsync(".lock", "held by second");
        await page.ClickAsync("button", "Break the lock");
        await HoldAsync("second", 9); // a renewal
        await page.ClickAsync("dialog button", "Break the lock");
        await page.SeesAsync(".detail", "There is no such key.");
        Assert.Null(await store.GetLeaderAsync("job"));
    }

    internal static async Task EditAsync(Browser page, string key)
    {
        await page.GoToAsync($"#/keys/{key}");
        await page.SeesAsync("h1.key", key);
        await page.ClickAsync("button", "Edit");
    }

    internal static string Card(string node) => $"article[data-node={node}] .state";

    /// <summary>Returns once the view is shown: a click before would meet the old one.</summary>
    internal static async Task OpenViewAsync(Browser page, string view)
    {
        await page.ClickAsync(".views a", view);
        await page.SeesAsync(".views a[aria-current]", view);
    }

    /// <summary>Returns once the page comes from that node.</summary>
    private static async Task OpenNodeAsync(Browser page, string node)
    {
        await page.ClickAsync("#nodes a", node);
        await page.SeesAsync("#nodes b", node);
    }

    internal static async Task CreateAsync(Browser page, string key, string json)
    {
        await page.ClickAsync("button", "New key");
        await page.ReplaceAsync("input[name=key]", key);
        await page.ClickAsync("textarea");
        await page.TypeAsync(json);
        await page.ClickAsync("button", "Create");
    }

    private string ConsoleOf(string node) => ConsoleOf(kv, node);

    internal static string ConsoleOf(CommandLine kv, string node)
    {
        using var cluster = JsonDocument.Parse(File.ReadAllText(Path.Combine(kv.Home, "cluster.json")));
        return $"http://{cluster.RootElement.GetProperty("nodes").GetProperty(node).GetProperty("http")}/_/ui";
    }
}
