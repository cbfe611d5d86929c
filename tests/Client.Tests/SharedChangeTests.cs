using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Orleans.Runtime.Messaging;
using OrleansKv.Client.Retrying;
using OrleansKv.Client.Tests.Support;
using OrleansKv.Grains;

namespace OrleansKv.Client.Tests;

/// <summary>The client's side of changes that share an Orleans message, against a scripted gateway.</summary>
/// <remarks>docs/internals/orleans.md, Shared messages.</remarks>
public sealed class SharedChangeTests : IAsyncLifetime, IDisposable
{
    private static readonly Guid DataId = Guid.NewGuid(), Ticket = Guid.NewGuid();
    private static readonly KeyChange Put = new() { IdLow = 1, Value = [1] };

    private readonly GatewayWatch _gateways = new(GatewayProbe.NewHealth());
    private readonly CancellationTokenSource _closed = new();
    private readonly Queue<IThreadPoolWorkItem> _scheduled = [];
    private readonly Gateway _gateway = new();
    private readonly TaskCompletionSource<KeyWrite> _loneReply = new();
    private readonly GrainAttempts _attempts;
    private Task _first = Task.CompletedTask;
    private int _sentAlone;

    public SharedChangeTests()
    {
        var store = GrainStub.Of<IStoreGrain>(
            _ =>
            {
                Interlocked.Increment(ref _sentAlone);
                return _loneReply.Task;
            },
            _gateway);
        _attempts = new(Stub.Of<IGrainFactory>(_ => store), _gateways, TimeProvider.System)
        {
            Schedule = _scheduled.Enqueue,
        };
    }

    /// <summary>Connects, and starts one change, which stays in flight so that the following ones are queued.</summary>
    public async Task InitializeAsync()
    {
        _gateways.PinData(new("A", "up", true, null, $"{DataId:N}", 1, 1, []));
        var pipe = new Pipe();
        var connection = new DefaultConnectionContext
        {
            Transport = Stub.Of<IDuplexPipe>(method => method == "get_Input" ? pipe.Reader : pipe.Writer),
            ConnectionClosed = _closed.Token,
        };
        await _gateways.Around(Stub.Of<IConnectionFactory>(_ => new ValueTask<ConnectionContext>(connection)))
            .ConnectAsync(new IPEndPoint(IPAddress.Loopback, 0));
        _first = ChangeAsync("first");
    }

    public Task DisposeAsync()
    {
        _loneReply.TrySetResult(new());
        return _closed.CancelAsync();
    }

    public void Dispose()
    {
        _gateways.Dispose();
        _closed.Dispose();
    }

    [Fact]
    public async Task A_single_caller_sends_each_change_itself()
    {
        _loneReply.SetResult(new());
        await _first.Soon();
        await ChangeAsync("second").Soon();
        Assert.Equal((2, 0), (_sentAlone, _scheduled.Count));
    }

    [Fact]
    public async Task A_change_that_waits_alone_is_sent_alone()
    {
        var change = ChangeAsync("a");
        Send();
        _loneReply.SetResult(new() { Revision = 7 });
        Assert.Equal(7, await RevisionAsync(change));
        Assert.Equal((2, 0), (_sentAlone, _gateway.Messages.Count));
    }

    [Fact]
    public async Task Waiting_changes_share_a_message_that_names_the_data_and_each_gets_its_own_result()
    {
        var (a, b) = (ChangeAsync("a"), ChangeAsync("b"));
        Send();
        Assert.Equal([["a", "b"]], _gateway.Messages);
        Assert.Equal(DataId, _gateway.DataId);
        _gateway.Reply.SetResult(new([Committed(1, revision: 20), Committed(0, revision: 10)], null));
        Assert.Equal((10, 20), (await RevisionAsync(a), await RevisionAsync(b)));
    }

    [Fact]
    public void Large_changes_and_retries_and_changes_that_return_a_value_are_not_queued()
    {
        var longText = new string('x', SharedChanges.MaxSize);
        _ = ChangeAsync("a", new() { Value = new byte[SharedChanges.MaxSize] });
        _ = ChangeAsync(longText);
        _ = ChangeAsync("a", new() { ConditionTag = longText });
        _ = ChangeAsync("a", Put.Repeated(TimeSpan.FromSeconds(1)));
        _ = ChangeAsync("a", new() { Kind = (byte)ChangeKind.GetAndDelete });
        Assert.Equal((6, 0), (_sentAlone, _scheduled.Count));
    }

    [Fact]
    public void A_message_has_a_limited_number_of_changes()
    {
        for (var i = 0; i < SharedChange.MaxPerMessage + 2; i++) _ = ChangeAsync($"{i}");
        Send();
        Assert.Equal([SharedChange.MaxPerMessage, 2], _gateway.Messages.Select(keys => keys.Length));
    }

    [Fact]
    public async Task A_result_is_delivered_before_the_slow_change_of_its_message_is_collected()
    {
        var (slow, fast) = (ChangeAsync("slow"), ChangeAsync("fast"));
        Send();
        _gateway.Reply.SetResult(new([Committed(1, revision: 20)], Ticket));
        Assert.Equal(20, await RevisionAsync(fast));
        Assert.False(slow.IsCompleted);
        _gateway.Collected.SetResult(new([Committed(0, revision: 10)], null));
        Assert.Equal(10, await RevisionAsync(slow));
        Assert.Equal([Ticket], _gateway.Tickets);
    }

    [Fact]
    public async Task Each_change_has_its_own_error()
    {
        var (invalid, failed) = (ChangeAsync("a"), ChangeAsync("b"));
        var (rejected, good) = (ChangeAsync("c"), ChangeAsync("d"));
        Send();
        _gateway.Reply.SetResult(new(
            [
                new(0, null, "Bad key.", IsInvalid: true), new(1, null, "A bug."),
                new(2, new() { Kind = WriteKind.NotApplied, IsOverloaded = true }), Committed(3, revision: 7),
            ],
            null));
        Assert.Equal("Bad key.", (await Assert.ThrowsAsync<RequestRefusedException>(invalid.Soon)).Detail);
        Assert.Equal("A bug.", Assert.IsType<Attempt<WriteResult>.Lost>(await failed.Soon()).Reason);
        Assert.Equal(FailureCause.Overloaded, (await rejected.Soon()).Cause);
        Assert.Equal(7, await RevisionAsync(good));
    }

    [Fact]
    public async Task A_lost_message_is_a_lost_attempt_of_each_change()
    {
        var changes = Task.WhenAll(ChangeAsync("a"), ChangeAsync("b"));
        Send();
        _gateway.Reply.SetException(new TimeoutException());
        Assert.All(await changes.Soon(), end => Assert.IsType<Attempt<WriteResult>.Lost>(end));
    }

    [Theory, InlineData("no connection"), InlineData("other data"), InlineData("old node")]
    public async Task A_message_that_no_node_has_started_leaves_no_change_in_doubt(string failure)
    {
        var changes = Task.WhenAll(ChangeAsync("a"), ChangeAsync("b"));
        Send();
        _gateway.Reply.SetException(ExceptionFor(failure));
        Assert.All(
            await changes.Soon(), end => Assert.True(end is Attempt<WriteResult>.Busy or Attempt<WriteResult>.Refused));
    }

    [Theory, InlineData("no connection"), InlineData("other data"), InlineData("old node"), InlineData("arguments")]
    public async Task A_change_whose_result_cannot_be_collected_may_have_been_applied(string failure)
    {
        var (slow, fast) = (ChangeAsync("slow"), ChangeAsync("fast"));
        Send();
        _gateway.Reply.SetResult(new([Committed(1, revision: 20)], Ticket));
        _gateway.Collected.SetException(ExceptionFor(failure));
        var lost = Assert.IsType<Attempt<WriteResult>.Lost>(await slow.Soon());
        Assert.Equal(failure == "no connection", lost.IsOfGateway);
        Assert.Equal(20, await RevisionAsync(fast));
    }

    /// <summary>Orleans may have sent the message twice, and the other copy may take effect.</summary>
    [Fact]
    public async Task A_rejected_change_counts_as_lost_if_a_connection_closed_meanwhile()
    {
        var changes = Task.WhenAll(ChangeAsync("a"), ChangeAsync("b"));
        Send();
        await _closed.CancelAsync();
        _gateway.Reply.SetResult(
            new([new(0, new() { Kind = WriteKind.NotApplied }), new(1, null, "Too long.", IsInvalid: true)], null));
        Assert.All(await changes.Soon(), end => Assert.IsType<Attempt<WriteResult>.Lost>(end));
    }

    [Fact]
    public async Task Canceling_a_change_affects_no_other_and_withdraws_it_unless_it_was_sent()
    {
        using CancellationTokenSource early = new(), late = new();
        var unsent = ChangeAsync("unsent", cancellation: early.Token);
        var (sent, other) = (ChangeAsync("sent", cancellation: late.Token), ChangeAsync("other"));
        await early.CancelAsync();
        Send();
        await late.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(unsent.Soon);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(sent.Soon);
        Assert.Equal([["sent", "other"]], _gateway.Messages);

        _gateway.Reply.SetResult(new([Committed(1, revision: 7)], Ticket));
        Assert.Equal(7, await RevisionAsync(other));
        Assert.Empty(_gateway.Tickets); // no caller waits for the rest
    }

    private static SharedResult Committed(int index, long revision) => new(index, new() { Revision = revision });

    private static Exception ExceptionFor(string failure) => failure switch
    {
        "no connection" => new ConnectionFailedException(failure),
        "other data" => StoreContext.Rejection(failure),
        "old node" => new TypeLoadException(failure),
        _ => new ArgumentException(failure),
    };

    private static async Task<long> RevisionAsync(Task<Attempt<WriteResult>> change) =>
        Assert.IsType<Attempt<WriteResult>.Answered>(await change.Soon()).Reply.OrThrow("key").Revision;

    private Task<Attempt<WriteResult>> ChangeAsync(
        string key, KeyChange? change = null, CancellationToken cancellation = default) =>
        _attempts.ChangeAsync(key, change ?? Put, Poll.Patience, cancellation);

    /// <summary>Runs the one work item that the queued changes have scheduled.</summary>
    private void Send() => Assert.Single(_scheduled).Execute();

    private sealed class Gateway : ISharedChangeGrain
    {
        /// <summary>The keys of each message.</summary>
        public List<string[]> Messages { get; } = [];

        public List<Guid> Tickets { get; } = [];

        public Guid? DataId { get; private set; }

        public TaskCompletionSource<SharedReply> Reply { get; } = new();

        public TaskCompletionSource<SharedReply> Collected { get; } = new();

        public Task<SharedReply> ChangeEachAsync(SharedChange[] changes)
        {
            Messages.Add([.. changes.Select(change => change.Key)]);
            DataId = StoreContext.DataId;
            return Reply.Task;
        }

        public Task<SharedReply> CollectAsync(Guid ticket)
        {
            Tickets.Add(ticket);
            return Collected.Task;
        }
    }
}
