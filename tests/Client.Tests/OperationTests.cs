using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <summary>Every <see cref="OperationCase"/> through the client over HTTP.</summary>
public sealed class OperationTests
{
    [Theory]
    [MemberData(nameof(OperationCases.Names), MemberType = typeof(OperationCases))]
    public async Task It_ends_the_same_alone_and_in_a_batch_and_is_applied_once_if_its_answer_is_lost(string name)
    {
        var (given, store) = (OperationCases.Named(name), new MemoryStore(TimeProvider.System));
        await using var node = await KvNode.StartAsync(store, TimeProvider.System);
        var options = new OrleansKvHttpOptions { Nodes = { node.Address }, LearnNodes = false };
        using var client = new HttpKeyValueClient(options, null, null, new UnshuffledRandom());
        foreach (var (isBatch, isLost) in new[] { (false, false), (true, false), (false, true), (true, true) })
        {
            var key = $"{isBatch}/{isLost}";
            await given.ArrangeAsync(store, key);
            node.FailFirst(isLost ? 1 : 0, Faults.LoseAnswer);
            var result = await given.RunAsync(client, isBatch, key);
            // What a retry refuses, the first attempt may have done.
            if (isLost && given.Result is not WriteResult.Committed) Assert.IsType<WriteResult.Unknown>(result);
            else Assert.Equal(given.Result, result);
            Assert.Equal(given.After, await OperationCase.ValueAsync(store, key));
        }
    }

    [Fact]
    public void A_value_whose_type_is_JSON_with_a_parameter_is_read_as_it_was_written()
    {
        var value = new Value("[1]"u8.ToArray(), "application/json; charset=utf-8");
        using var answer = System.Text.Json.JsonDocument.Parse(
            """{"key":"k","revision":1,"value":"[1]","contentType":"application/json; charset=utf-8"}""");
        Assert.Equal(value, KeyListing.Entry(answer.RootElement).Value);
    }
}
