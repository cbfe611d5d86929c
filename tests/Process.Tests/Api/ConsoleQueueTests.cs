using OrleansKv.Client;
using static OrleansKv.Processes.ConsoleTests;

namespace OrleansKv.Processes;

/// <summary>docs/console.md, Queues.</summary>
public sealed class ConsoleQueueTests(CommandLine kv) : IClassFixture<CommandLine>
{
    [ChromiumFact]
    public async Task A_queue_shows_its_counts_takes_a_job_and_retries_and_deletes_dead_letters()
    {
        const string Queue = "a&b <i>/", Markup = "<img src=x>";
        using var store = new HttpKeyValueClient(new Uri(ConsoleOf(kv, "A")).Authority);
        foreach (var text in new[] { Markup, "second" })
        {
            await store.PushAsync(Queue, Value.FromText(text));
            await store.NackAsync((await store.ClaimAsync(Queue, new() { MaxAttempts = 1 }))!.Receipt);
        }
        await using var page = await Browser.OpenAsync(ConsoleOf(kv, "A"));
        await page.ClickAsync(".views a", "Queues");
        await page.ClickAsync(".names a", Queue);
        await page.SeesAsync(".facts", "Depth0Due0Delayed0Claimed0Oldest due job–Dead letters2");
        await page.SeesAsync("td.preview", Markup);

        await page.ClickAsync("button", "Push a job");
        await page.TypeAsync("""{"to": "ada"}""");
        await page.ReplaceAsync("input[name=delay]", "3600");
        await page.ClickAsync("button[type=submit]", "Push");
        await page.SeesAsync(".hint", $"Pushed {Queue}00000000000000000003.");
        await page.SeesAsync(".facts", "Depth1Due0Delayed1");

        await page.ClickAsync("td button", "Retry");
        await page.SeesAsync(".facts", "Depth2Due1Delayed1");
        Assert.False(await page.ShowsAsync(".facts", "Oldest due job–"));
        await page.ClickAsync("td button", "Delete");
        await page.ClickAsync("dialog button", "Delete");
        await page.SeesAsync(".facts", "Dead letters0");

        var retried = await store.ClaimAsync(Queue, new() { MaxAttempts = 1 });
        Assert.Equal((Markup, 1), (retried!.Value.ToText(), retried.Attempt));
        await store.NackAsync(retried.Receipt);
        await page.SeesAsync("td.preview", Markup);
    }
}
