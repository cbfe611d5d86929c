using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace OrleansKv.Processes;

/// <summary>What the console sends and says after a change whose outcome is unknown.</summary>
public sealed class ConsoleRetryTests(CommandLine kv) : IClassFixture<CommandLine>
{
    private const string Unavailable = "{ type: 'urn:orleanskv:unavailable', detail: 'No majority.' }";

    [ChromiumFact]
    public async Task Undoing_a_save_whose_outcome_is_unknown_is_a_write()
    {
        await using var page = await EditAsync("undone", "late");
        await page.RunAsync(DelayTheNext("PUT"));
        await page.ClickAsync("button", "Save");
        await page.SeesAsync(".failure", "may have taken effect");
        await page.ReplaceAsync("textarea", "old");
        await page.ClickAsync("button", "Save");
        await page.SeesAsync("button", "Edit");

        await DeliverAsync(page, expectedStatus: "412");
    }

    [ChromiumFact]
    public async Task A_retry_whose_condition_fails_does_not_claim_that_nothing_was_changed()
    {
        await kv.OkAsync("set retried old");
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys/retried");
        await page.RunAsync(DelayTheNext("DELETE"));
        await page.ClickAsync(".detail button", "Delete");
        await page.ClickAsync("dialog button", "Delete");
        await page.SeesAsync(".failure", "may have taken effect");
        await kv.OkAsync("set retried new");
        await page.ClickAsync(".failure button", "Try again");
        await page.SeesAsync("dialog", "An earlier attempt may have taken effect");
    }

    [ChromiumFact]
    public async Task Repeating_a_change_with_its_own_button_does_not_claim_that_nothing_was_changed()
    {
        await kv.OkAsync("set repeated old");
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys/repeated");
        await page.RunAsync(DelayTheNext("DELETE"));
        await page.ClickAsync(".detail button", "Delete");
        await page.ClickAsync("dialog button", "Delete");
        await page.SeesAsync(".failure", "may have taken effect");
        await kv.OkAsync("del repeated");
        await page.ClickAsync(".detail button", "Delete");
        await page.ClickAsync("dialog button", "Delete");
        await page.SeesAsync("dialog", "An earlier attempt may have taken effect");
    }

    [ChromiumFact]
    public async Task Leaving_after_a_save_whose_outcome_is_unknown_warns_even_if_the_edit_was_undone()
    {
        await using var page = await EditAsync("doubted", "late");
        await page.RunAsync(DelayTheNext("PUT"));
        await page.ClickAsync("button", "Save");
        await page.SeesAsync(".failure", "may have taken effect");
        await page.ReplaceAsync("textarea", "old");
        await page.RunAsync("location.hash = '#/cluster'");
        await page.SeesAsync("dialog", "An earlier save may have taken effect");
    }

    [ChromiumFact]
    public async Task A_rejected_save_is_not_in_doubt_but_canceling_after_a_lost_one_warns()
    {
        await using var page = await EditAsync("rejected", "new");
        await page.RunAsync(RejectTheNextSave(Unavailable));
        await page.ClickAsync("button", "Save");
        await page.SeesAsync(".failure", "No majority");
        await page.ClickAsync("button", "New key");
        await page.SeesAsync("dialog", "Your changes have not been saved");
        await page.ClickAsync("dialog button", "Keep editing");

        await page.RunAsync(DelayTheNext("PUT"));
        await page.ClickAsync("button", "Save");
        await page.SeesAsync(".failure", "may have taken effect");
        await page.ClickAsync(".editor button", "Cancel");
        await page.SeesAsync("dialog", "An earlier save may have taken effect");
    }

    [ChromiumFact]
    public async Task A_503_from_a_proxy_leaves_a_save_in_doubt()
    {
        await using var page = await EditAsync("proxied", "new");
        await page.RunAsync(RejectTheNextSave("{ type: 'about:blank', title: 'Service Unavailable' }"));
        await page.ClickAsync("button", "Save");
        await page.SeesAsync(".failure", "Service Unavailable");
        await page.ClickAsync(".editor button", "Cancel");
        await page.SeesAsync("dialog", "An earlier save may have taken effect");
    }

    [ChromiumFact]
    public async Task A_sign_in_page_or_a_redirect_is_not_taken_for_a_successful_save()
    {
        // A proxy that wants the user to sign in again: the first save gets a page, and the second a redirect.
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        await using var proxy = builder.Build();
        using var node = new HttpClient { BaseAddress = new Uri(ConsoleOf("A")) };
        var saves = 0;
        proxy.Run(async context =>
        {
            if (context.Request.Method == "PUT")
            {
                if (Interlocked.Increment(ref saves) == 1) context.Response.ContentType = "text/html";
                else (context.Response.StatusCode, context.Response.Headers.Location) = (303, "/_/cluster");
                return;
            }
            using var response = await node.GetAsync(context.Request.Path + context.Request.QueryString);
            context.Response.StatusCode = (int)response.StatusCode;
            context.Response.ContentType = response.Content.Headers.ContentType?.ToString();
            context.Response.Headers.ETag = response.Headers.ETag?.ToString();
            await response.Content.CopyToAsync(context.Response.Body);
        });
        await proxy.StartAsync();

        await using var page = await EditAsync("signed-out", "new", $"{proxy.Urls.Single()}/_/ui");
        for (var attempt = 1; attempt <= 2; attempt++)
        {
            await page.ClickAsync("button", "Save");
            await Poll.UntilAsync("the proxy has the save", () => Volatile.Read(ref saves) == attempt);
            await page.SeesAsync(".failure", "A proxy answered instead of the node");
            await page.SeesAsync("textarea", "new");
        }
    }

    [ChromiumFact]
    public async Task A_retry_does_not_create_a_key_again_after_the_store_has_forgotten_the_first_attempt()
    {
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys");
        await page.RunAsync(DelayTheNext("PUT"));
        await ConsoleTests.CreateAsync(page, "job", "once");
        await page.SeesAsync(".failure", "may have taken effect");
        await DeliverAsync(page, expectedStatus: "201");
        await kv.OkAsync("clear --yes");

        await page.ClickAsync(".failure button", "Try again");
        await page.SeesAsync(".failure", "no longer records whether the change was applied");
        Assert.Equal("0", await page.EvaluateAsync("String(document.querySelectorAll('.failure button').length)"));
        Assert.Equal(2, (await kv.RunAsync("get job")).Code);
    }

    [ChromiumFact]
    public async Task The_user_is_not_told_to_choose_another_name_for_a_key_that_an_earlier_attempt_created()
    {
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys");
        await page.RunAsync(DelayTheNext("PUT"));
        await ConsoleTests.CreateAsync(page, "corrected", "first");
        await page.SeesAsync(".failure", "may have taken effect");
        await DeliverAsync(page, expectedStatus: "201");

        await page.ReplaceAsync("textarea", "second");
        await page.ClickAsync("button", "Create");
        await page.SeesAsync(".failure", "Your earlier attempt may have created it. Show it.");

        await kv.OkAsync("set foreign theirs");
        await page.ReplaceAsync("input[name=key]", "foreign");
        await page.ClickAsync("button", "Create");
        await page.SeesAsync(".failure", "Show it, or choose another name.");
    }

    [ChromiumFact]
    public async Task The_same_request_is_a_retry_whatever_was_typed_in_between()
    {
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys");
        await page.RunAsync(DelayTheNext("PUT"));
        await ConsoleTests.CreateAsync(page, "consumed", "once");
        await page.SeesAsync(".failure", "may have taken effect");
        await DeliverAsync(page, expectedStatus: "201");
        await kv.OkAsync("del consumed");

        await page.ReplaceAsync("textarea", "twice");
        await page.ReplaceAsync("textarea", "once");
        await page.ClickAsync(".failure button", "Try again");
        await page.SeesAsync("h1.key", "consumed");
        Assert.Equal(2, (await kv.RunAsync("get consumed")).Code);
    }

    [ChromiumFact]
    public async Task Repeating_a_revert_with_its_own_button_does_not_create_the_key_again()
    {
        await kv.OkAsync("history keep reverted --count 5");
        await kv.OkAsync("set reverted old");
        await kv.OkAsync("del reverted");
        await using var page = await Browser.OpenAsync($"{ConsoleOf("A")}#/keys/reverted");
        await page.ClickAsync(".detail button", "History");
        await page.RunAsync(DelayTheNext("PUT"));
        await RevertAsync();
        await page.SeesAsync(".failure", "may have taken effect");
        await DeliverAsync(page, expectedStatus: "201");
        await kv.OkAsync("del reverted");

        await page.ClickAsync(".revisions button", "Compare");
        await RevertAsync();
        await page.SeesAsync(".detail", "There is no such key.");
        Assert.Equal(2, (await kv.RunAsync("get reverted")).Code);

        async Task RevertAsync()
        {
            await page.ClickAsync("button", "Revert to revision");
            await page.ClickAsync("dialog button", "Revert");
        }
    }

    [ChromiumFact]
    public async Task A_rejected_retry_says_that_the_first_attempt_may_have_taken_effect()
    {
        await using var page = await EditAsync("unavailable", "new");
        await page.RunAsync(DelayTheNext("PUT"));
        await page.ClickAsync("button", "Save");
        await page.SeesAsync(".failure", "may have taken effect");
        await page.RunAsync(RejectTheNextSave(Unavailable));
        await page.ClickAsync(".failure button", "Try again");
        await page.SeesAsync(".failure", "No majority. An earlier attempt may have taken effect.");
    }

    /// <summary>Stores "old" under a key, and types another value into its editor.</summary>
    private async Task<Browser> EditAsync(string key, string value, string? console = null)
    {
        await kv.OkAsync($"set {key} old");
        var page = await Browser.OpenAsync($"{console ?? ConsoleOf("A")}#/keys/{key}");
        try
        {
            await page.ClickAsync("button", "Edit");
            await page.ReplaceAsync("textarea", value);
            return page;
        }
        catch
        {
            await page.DisposeAsync();
            throw;
        }
    }

    /// <summary>Lets the request that <see cref="DelayTheNext"/> has kept reach the node.</summary>
    private static async Task DeliverAsync(Browser page, string expectedStatus)
    {
        await page.RunAsync("void deliver().then(response => { document.title = response.status; })");
        await Poll.UntilAsync(
            "the delayed request arrives", async () => (await page.EvaluateAsync("document.title")).Length == 3);
        Assert.Equal(expectedStatus, await page.EvaluateAsync("document.title"));
    }

    /// <summary>A script that answers the next save with status 503 and this problem document.</summary>
    private static string RejectTheNextSave(string problem) => $$"""
        const original = fetch;
        window.fetch = async (path, options) => {
          if (options.method !== 'PUT') return original(path, options);
          window.fetch = original;
          return Response.json({{problem}}, { status: 503 });
        };
        """;

    /// <summary>A script that fails the next request with this method, and keeps it for <c>deliver()</c>.</summary>
    private static string DelayTheNext(string method) => $$"""
        const send = fetch;
        window.fetch = async (path, options) => {
          if (options.method !== '{{method}}') return send(path, options);
          window.fetch = send;
          window.deliver = () => send(path, { ...options, signal: null });
          throw new TypeError('The request is delayed.');
        };
        """;

    private string ConsoleOf(string node) => ConsoleTests.ConsoleOf(kv, node);
}
