using OrleansKv.Client.Retrying;

namespace OrleansKv.Client.Tests;

public sealed class LostGatewayTests
{
    [Theory]
    [InlineData(true, 3, 10)]
    [InlineData(true, 0, 0)]
    [InlineData(false, 3, 3)]
    public void Gateways_that_close_one_after_the_other_cost_a_change_one_retry(
        bool isOfGateway, int allowed, int retried)
    {
        var state = new OperationState<int>(new("set", Repetition.InWindow), new() { LostAnswerRetries = allowed }, 0);
        var lost = new Attempt<int>.Lost("closed") { IsOfGateway = isOfGateway };
        Assert.Equal(retried, Enumerable.Range(0, 10).TakeWhile(_ => state.Settle("A", lost, false) is null).Count());
        Assert.IsType<RetryResult<int>.Unknown>(state.GiveUp(outOfTime: true));
    }
}
