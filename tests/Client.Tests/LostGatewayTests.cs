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
        Assert.Equal(
            retried, Enumerable.Range(0, 10).TakeWhile(_ => state.EndAttempt("A", lost, false) is null).Count());
        Assert.IsType<RetryResult<int>.Unknown>(state.GiveUp(outOfTime: true));
    }

    /// <summary>The refusal may answer Orleans' second copy of a change whose first copy takes effect.</summary>
    [Theory]
    [InlineData(true, 0), InlineData(true, 1000), InlineData(false, 0), InlineData(false, 1000)]
    public async Task A_refused_change_counts_as_lost_only_if_a_connection_closed_meanwhile(bool closes, int deadline)
    {
        foreach (var kind in Enum.GetValues<WriteKind>().Except([WriteKind.Committed, WriteKind.Unknown]))
        {
            var end = await ChangeAsync(new() { Deadline = deadline }, kind, closes);
            Assert.Equal((kind, closes), (kind, end is Attempt<WriteResult>.Lost { IsOfGateway: true }));
        }
    }

    [Theory]
    [InlineData(WriteKind.Committed, true), InlineData(WriteKind.ConditionFailed, true)]
    [InlineData(WriteKind.NotApplied, false)]
    public async Task A_commit_and_an_outdated_revision_are_final_although_a_connection_closed(
        WriteKind kind, bool isFinal)
    {
        var change = new KeyChange { Condition = (byte)ConditionKind.Revision, ConditionRevision = 7 };
        Assert.Equal(isFinal, await ChangeAsync(change, kind, closes: true) is Attempt<WriteResult>.Answered);
    }

    [Fact]
    public async Task Rejected_arguments_count_as_lost_only_if_a_connection_closed_meanwhile()
    {
        Assert.IsType<Attempt<WriteResult>.Lost>(await RejectedAsync(closes: true));
        await Assert.ThrowsAsync<RequestRefusedException>(() => RejectedAsync(closes: false));

        static Task<Attempt<WriteResult>> RejectedAsync(bool closes) => AttemptAsync(
            attempts => attempts.ChangeAsync("key", new(), Poll.Patience, CancellationToken.None),
            Task.FromException<KeyWrite>(new ArgumentException("The value is too long.")), closes);
    }

    [Theory]
    [InlineData(WriteKind.Committed, true, false, false)] // it has written
    [InlineData(WriteKind.Committed, false, true, false)] // an outdated revision stops the other copy too
    [InlineData(WriteKind.Committed, false, false, true)]
    [InlineData(WriteKind.NotApplied, false, true, true)]
    [InlineData(WriteKind.NotANumber, true, false, true)]
    public async Task A_transaction_counts_as_lost_if_a_connection_closed_and_another_copy_could_commit(
        WriteKind kind, bool holds, bool comparesRevision, bool isLost)
    {
        var transaction = new PreparedTransaction(new Transaction()
            .If("key", comparesRevision ? Condition.At(7) : Condition.Absent)
            .Then(new BatchOperation.Increment("count")));
        StepResult[] results = kind == WriteKind.Committed && holds ? [new(null, new())] : [];
        var reply = Task.FromResult(new TransactionReply(new() { Kind = kind }, holds, results, null));
        foreach (var closes in new[] { true, false })
        {
            var end = await AttemptAsync(
                attempts => attempts.TransactAsync(
                    transaction, new([], [], [], null), null, Poll.Patience, CancellationToken.None),
                reply, closes);
            Assert.Equal(isLost && closes, end is Attempt<TransactionResult>.Lost);
        }
    }

    private static Task<Attempt<WriteResult>> ChangeAsync(KeyChange change, WriteKind answer, bool closes) =>
        AttemptAsync(
            attempts => attempts.ChangeAsync("key", change, Poll.Patience, CancellationToken.None),
            Task.FromResult(new KeyWrite { Kind = answer }), closes);

    /// <param name="answer">What the store grain returns for the change.</param>
    /// <param name="closes">Whether the connection to a gateway closes between the call and its answer.</param>
    private static async Task<T> AttemptAsync<T>(Func<GrainAttempts, Task<T>> attempt, Task answer, bool closes)
    {
        using var gateways = new GatewayWatch(GatewayProbe.NewHealth());
        gateways.PinData(new("A", "up", true, null, $"{Guid.NewGuid():N}", 1, 1, []));
        using var closed = new CancellationTokenSource();
        var pipe = new Pipe();
        await using var connection = new DefaultConnectionContext
        {
            Transport = Stub.Of<IDuplexPipe>(method => method == "get_Input" ? pipe.Reader : pipe.Writer),
            ConnectionClosed = closed.Token,
        };
        await gateways.Around(Stub.Of<IConnectionFactory>(_ => new ValueTask<ConnectionContext>(connection)))
            .ConnectAsync(new IPEndPoint(IPAddress.Loopback, 0));
        var store = GrainStub.Of<IStoreGrain, ITransactionGrain>(method =>
        {
            if (method is not (nameof(IStoreGrain.ChangeAsync) or nameof(ITransactionGrain.TransactAsync)))
                throw new NotSupportedException(method);
            if (closes) closed.Cancel();
            return answer;
        });
        return await attempt(new(Stub.Of<IGrainFactory>(_ => store), gateways, TimeProvider.System));
    }
}
