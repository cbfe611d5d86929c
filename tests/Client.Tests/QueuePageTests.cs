using OrleansKv.TestingHost;

namespace OrleansKv.Client.Tests;

/// <summary>The samples of the calls in docs/queues.md: each is in this file, word for word, and runs.</summary>
public sealed class QueuePageTests
{
    [Theory, InlineData("## Push, claim, acknowledge"), InlineData("## In a transaction")]
    [InlineData("## Status and dead letters")]
    public void Every_sample_is_in_this_file(string section) => Assert.Empty(ManualPage.MissingFrom(
        "tests/Client.Tests/QueuePageTests.cs", ManualPage.Read("docs/queues.md").Section(section).Code("csharp")));

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_mail_is_done_if_it_is_sent_and_is_delayed_otherwise(bool isSent)
    {
        await using var store = await InMemoryKeyValueClient.StartAsync();

        await store.PushAsync("mail/", Value.FromText("welcome Ada"));
        await store.PushAsync("mail/", Value.FromText("remind Ada"), new() { Delay = TimeSpan.FromDays(1) });

        if (await store.ClaimAsync("mail/", new() { Wait = TimeSpan.FromSeconds(20) }) is { } job)
        {
            if (await TrySendAsync(job.Value.ToText())) await store.AckAsync(job.Receipt);
            else await store.NackAsync(job.Receipt, delay: TimeSpan.FromSeconds(10 * job.Attempt));
        }

        Assert.Equal(new(0, isSent ? 1 : 2, 0, 0, null), await store.GetQueueStatusAsync("mail/"));

        Task<bool> TrySendAsync(string mail) => Task.FromResult(isSent && mail == "welcome Ada");
    }

    [Fact]
    public async Task A_dead_letter_is_retried()
    {
        await using var store = await InMemoryKeyValueClient.StartAsync();
        await store.PushAsync("mail/", Value.FromText("welcome Ada"));
        await store.NackAsync((await store.ClaimAsync("mail/", new() { MaxAttempts = 1 }))!.Receipt);
        Assert.Null(await store.ClaimAsync("mail/"));

        foreach (var dead in await store.ListDeadLettersAsync("mail/").ToListAsync())
            await store.RetryDeadLetterAsync("mail/", dead.Id);

        Assert.Equal(1, (await store.ClaimAsync("mail/"))?.Attempt);
    }

    [Fact]
    public async Task An_order_is_invoiced_once()
    {
        await using var store = await InMemoryKeyValueClient.StartAsync();

        await store.TransactAsync(new Transaction()
            .If("orders/7", Condition.Absent)
            .Then(
                new BatchOperation.Set("orders/7", Value.FromText("2 tickets")),
                new BatchOperation.Push("invoices/", Value.FromText("orders/7"))));

        if (await store.ClaimAsync("invoices/") is { } invoice)
            await store.TransactAsync(new Transaction()
                .Then(new BatchOperation.Increment("invoiced"), new BatchOperation.Ack(invoice.Receipt)));

        Assert.Equal(1, await store.GetAsync<int>("invoiced"));
        Assert.Equal(0, (await store.GetQueueStatusAsync("invoices/")).Depth);
    }
}
