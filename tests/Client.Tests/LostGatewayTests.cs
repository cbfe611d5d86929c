using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using OrleansKv.Client.Retrying;
using OrleansKv.Client.Tests.Support;
using OrleansKv.Grains;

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

    /// <summary>The refusal may answer Orleans' second copy of a change whose first copy was applied.</summary>
    [Theory]
    [InlineData(true, 0), InlineData(true, 1000), InlineData(false, 0), InlineData(false, 1000)]
    public async Task A_refused_change_counts_as_lost_only_if_a_connection_closed_meanwhile(bool closes, int deadline)
    {
        var refusal = KeyWrite.From(new WriteResult.NotApplied("The node is overloaded."));
        var end = await AttemptAsync(new() { Deadline = deadline }, refusal, closes);
        Assert.Equal(closes, end is Attempt<WriteResult>.Lost { IsOfGateway: true });
    }

    [Fact]
    public async Task A_commit_counts_although_a_connection_closed_meanwhile()
    {
        var end = await AttemptAsync(new(), new() { Kind = WriteKind.Committed }, closes: true);
        Assert.True(end is Attempt<WriteResult>.Answered { Succeeded: true });
    }

    /// <param name="closes">Whether the connection to a gateway closes between the call and its answer.</param>
    private static async Task<Attempt<WriteResult>> AttemptAsync(KeyChange change, KeyWrite answer, bool closes)
    {
        using var gateways = new GatewayWatch(GatewayProbe.NewHealth());
        using var closed = new CancellationTokenSource();
        var pipe = new Pipe();
        await using var connection = new DefaultConnectionContext
        {
            Transport = Stub.Of<IDuplexPipe>(method => method == "get_Input" ? pipe.Reader : pipe.Writer),
            ConnectionClosed = closed.Token,
        };
        await gateways.Around(Stub.Of<IConnectionFactory>(_ => new ValueTask<ConnectionContext>(connection)))
            .ConnectAsync(new IPEndPoint(IPAddress.Loopback, 0));
        var store = Stub.Of<IStoreGrain>(method =>
        {
            if (method != nameof(IStoreGrain.ChangeAsync)) throw new NotSupportedException(method);
            if (closes) closed.Cancel();
            return Task.FromResult(answer);
        });
        var attempts = new GrainAttempts(Stub.Of<IGrainFactory>(_ => store), gateways, TimeProvider.System);
        return await attempts.ChangeAsync("key", change, Poll.Patience, CancellationToken.None);
    }
}
