using OrleansKv.Client;

namespace OrleansKv.Engine.Tests.FrontEnds;

/// <summary>Every front end is subject to the node's limits. docs/retries.md, Overload.</summary>
[Collection(nameof(FrontEndNode))]
public sealed class OverloadFrontEndTests(FrontEndNode node) : IDisposable
{
    private static readonly Value Text = Value.FromText("v");

    private readonly List<Reservation> _others = [];

    private Admission Admission => node.Engine.Admission;

    public void Dispose() => EndOverload();

    [Theory, InlineData("HTTP"), InlineData("Orleans")]
    public async Task A_full_node_renews_locks_refuses_all_else_and_serves_it_afterward(string frontEnd)
    {
        var client = ClientOf(frontEnd);
        var key = $"overload/{frontEnd}";
        var holder = $"locks/{key}/holder";
        var revision = await client.SetStringAsync(holder, "me");
        await FillAsync();
        (await client.TrySetAsync(holder, Text, WriteOptions.IfRevision(revision))).OrThrow(holder);
        Assert.Equal("v", await client.GetStringAsync(holder));

        var refused = Admission.Refused;
        Task[] calls =
        [
            client.IncrementAsync(key), client.GetStringAsync(key), client.GetHistoryAsync(key),
            client.ListPageAsync(new(key, null, 10)), client.PushAsync($"{key}/", Text),
            client.TransactAsync(new Transaction().Then(new BatchOperation.Increment(key, 1))),
        ];
        await Poll.UntilAsync("the calls are refused", () => Admission.Refused >= refused + calls.Length);
        Assert.DoesNotContain(calls, call => call.IsCompleted);
        EndOverload();
        await Task.WhenAll(calls).Soon();
        Assert.Equal("2", await client.GetStringAsync(key));
    }

    [Theory, Tier(2), InlineData("HTTP"), InlineData("Orleans"), InlineData("Redis")]
    public async Task A_change_that_is_refused_until_its_deadline_is_not_applied(string frontEnd)
    {
        var set = new BatchOperation.Set($"refused/{frontEnd}", Text);
        // After a stall of the process, the node refuses changes for 2 s (rule R17), and Redis clients do not retry.
        await Poll.UntilAsync(
            "the node takes changes", async () => await node.Open(frontEnd).RunAsync(set) == FrontEnd.Done);
        var refused = Admission.Refused;
        await FillAsync();
        Assert.Equal(FrontEnd.Unavailable, await node.Open(frontEnd).RunAsync(set, TimeSpan.FromSeconds(3)));
        Assert.True(Admission.Refused > refused);
    }

    [Theory, InlineData("HTTP"), InlineData("Orleans"), InlineData("embedded")]
    public async Task A_node_without_free_memory_serves_a_large_membership_table(string frontEnd)
    {
        var table = new string('m', 30_000);
        _others.Add(Admission.TryEnter(Demand.Read)!);
        _others[0].Take(node.Engine.Options.MaxRequestBytes);
        await ClientOf(frontEnd).SetStringAsync($"cluster/{frontEnd}/members", table);
        Assert.Equal(table, await ClientOf(frontEnd).GetStringAsync($"cluster/{frontEnd}/members"));
    }

    [Fact]
    public async Task An_embedded_client_is_limited_only_by_the_memory_of_its_node()
    {
        var client = ClientOf("embedded");
        await FillAsync();
        var (refused, requests) = (Admission.Refused, Admission.Requests.Count);
        await client.SetStringAsync("unlimited/small", "v");
        Assert.Single((await client.ListPageAsync(new("unlimited/", null, 10))).Entries);
        Assert.Equal((refused, requests), (Admission.Refused, Admission.Requests.Count));

        _others[0].Take(node.Engine.Options.MaxRequestBytes);
        var large = client.SetBytesAsync("unlimited/large", new byte[100_000]);
        await Poll.UntilAsync("it is refused", () => Admission.Refused > refused);
        EndOverload();
        await large.Soon();
    }

    [Fact]
    public void A_client_whose_changes_fill_the_node_can_still_read()
    {
        using var admission = new Admission(new() { MaxRequests = 64 }, TimeProvider.System);
        var client = new ClientId(null, "busy");
        while (admission.TryEnter(Demand.Write(0), client) is { } change) _others.Add(change);
        using var read = admission.TryEnter(Demand.Read, client);
        Assert.Equal((64, true), (_others.Count, read is not null));
    }

    [Fact]
    public async Task A_canceled_call_keeps_its_place_until_its_work_ends()
    {
        var work = new TaskCompletionSource();
        node.Store.BeforeNextChange = () => work.Task;
        using var impatient = new CancellationTokenSource();
        var calls = new AdmittedCalls(node.Engine, new(Grant.Everything("the test"), FrontEndRules.Default));
        var change = calls.ChangeAsync(Key.From("canceled"), Change.Set(default, Text), impatient.Token).AsTask();
        await impatient.CancelAsync();
        work.SetResult();
        Assert.IsType<Outcome.Committed>((await change.Soon()).OrThrow());
    }

    [Fact]
    public async Task A_large_answer_over_Orleans_needs_memory_and_frees_it_when_it_is_sent()
    {
        var client = ClientOf("Orleans");
        await client.SetBytesAsync("large answer", new byte[900_000]);
        await Poll.UntilAsync("the node is idle", () => Admission.Bytes == 0);
        var refused = Admission.Refused;
        _others.Add(Admission.TryEnter(Demand.Read)!);
        _others[0].Take(node.Engine.Options.MaxRequestBytes);
        var get = client.TryGetAsync("large answer");
        await Poll.UntilAsync("the get is refused", () => Admission.Refused > refused);
        EndOverload();
        Assert.IsType<ReadResult.Found>(await get.Soon());
        Assert.InRange(Admission.Bytes, 0, EngineLimits.SmallValue);
    }

    private IKeyValueClient ClientOf(string frontEnd) => ((ClientFrontEnd)node.Open(frontEnd)).Client;

    /// <summary>Takes every place for requests, including the reserve for clients that have few.</summary>
    private async Task FillAsync()
    {
        await Poll.UntilAsync("the node is idle", () => Admission.Requests.Count == 0);
        while (Admission.TryEnter(Demand.Read, new(null, $"{_others.Count}")) is { } room) _others.Add(room);
    }

    private void EndOverload() => _others.ForEach(room => room.Dispose());
}
