using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace OrleansKv.Providers.Tests.Streams;

/// <remarks>docs/streams.md, Failing subscribers.</remarks>
[Tier(2)]
public sealed class FailingSubscriberTests(StoreCluster cluster) : StreamTest(cluster)
{
    private static readonly Task Never = new TaskCompletionSource().Task;

    [Theory, InlineData(1), InlineData(10)]
    public async Task A_stop_does_not_wait_for_a_retry_and_each_subscriber_continues_at_its_own_event(int gathered)
    {
        (Pause, Agent) = (TimeSpan.FromHours(1), o => o.BatchContainerBatchSize = gathered);
        await RestartAsync();
        var failing = FailingAt("1");
        var (healthy, late) = (new Inbox { Stream = failing.Key }, new Inbox { Stream = failing.Key });
        await Task.WhenAll(SubscribeAsync(failing), SubscribeAsync(healthy));
        await Task.WhenAll(Inbox.Numbers(1, 200).Select(number => failing.Explicit(Grains).OnNextAsync(number)));
        await Task.WhenAll(healthy.UntilAsync("200"), UntilLoggedAsync($"subscriber/{failing.Key} of the stream"));
        await SubscribeAsync(late);
        failing.Handle = _ => Task.CompletedTask;
        await RestartAsync();
        await failing.UntilAsync("200");
        await failing.Explicit(Grains).OnNextAsync("201");
        await Task.WhenAll(failing.UntilAsync("201"), healthy.UntilAsync("201"), late.UntilAsync("201"));
        Assert.Equal(Inbox.Numbers(1, 201), failing.Events);
        Assert.Equal(Inbox.Numbers(1, 201), healthy.Events);
        Assert.Equal(["201"], late.Events);
        Assert.Empty(failing.Errors);
    }

    [Fact]
    public async Task Grains_that_hang_or_cannot_be_activated_or_looked_up_delay_no_other_stream_and_lose_nothing()
    {
        var mended = new TaskCompletionSource();
        var (hanging, unlisted, healthy) = (new Inbox { Activate = () => mended.Task }, new Inbox(), new Inbox());
        var broken = new Inbox { Activate = Fail };
        await RestartAsync(silo => silo.AddIncomingGrainCallFilter(async call =>
        {
            if (call.MethodName == "RegisterProducer" && $"{call.TargetId}".Contains(unlisted.Key)) await Fail();
            await call.Invoke();
        }));
        Inbox[] all = [hanging, broken, unlisted, healthy];
        foreach (var number in Inbox.Numbers(1, 3))
        {
            foreach (var inbox in all) await inbox.Implicit(Grains).OnNextAsync(number);
            await healthy.UntilAsync(number);
        }
        mended.SetResult();
        await Task.WhenAll(all.Select(inbox => inbox.UntilAsync("3")));
        Assert.All(all, inbox => Assert.Equal(Inbox.Numbers(1, 3), inbox.Events));

        Task Fail() => mended.Task.IsCompleted ? Task.CompletedTask : throw new IOException();
    }

    [Theory]
    [InlineData("RegisterProducer"), InlineData("DeliverBatch"), InlineData("UnregisterProducer")]
    public async Task A_stop_does_not_wait_for_a_call_that_hangs(string method)
    {
        var (inbox, hangs) = (new Inbox(), false);
        await RestartAsync(silo => silo.AddOutgoingGrainCallFilter(call =>
        {
            hangs |= call.MethodName == method;
            return call.MethodName == method ? Never : call.Invoke();
        }));
        await inbox.Implicit(Grains).OnNextAsync("1");
        await Poll.UntilAsync("the event was read", () => hangs || inbox.Events.Length > 0);
        await RestartAsync();
        await inbox.UntilAsync("1");
        await inbox.Implicit(Grains).OnNextAsync("2");
        await inbox.UntilAsync("2");
        Assert.Equal(["1", "2"], inbox.Events);
    }

    [Fact]
    public async Task A_stop_does_not_wait_for_the_failure_handler()
    {
        var handler = new Handler(Never, faults: false);
        Agent = o => o.MaxEventDeliveryTime = TimeSpan.FromMilliseconds(300);
        await RestartAsync(silo => silo.Services.AddKeyedSingleton<IStreamFailureHandler>(Inbox.Provider, handler));
        await FailingAt("1").Implicit(Grains).OnNextAsync("1");
        await Poll.UntilAsync("the handler is called", () => handler.WasCalled);
        await Running.StopAsync().Soon();
    }

    [Fact]
    public async Task A_failure_handler_can_end_a_subscription_whose_letter_then_needs_another_recipient()
    {
        var (handler, failing) = (new Handler(Task.CompletedTask, faults: true), FailingAt("1"));
        Agent = o => o.MaxEventDeliveryTime = TimeSpan.FromMilliseconds(300);
        await RestartAsync(silo => silo.Services.AddKeyedSingleton<IStreamFailureHandler>(Inbox.Provider, handler));
        await SubscribeAsync(failing);
        foreach (var number in Inbox.Numbers(1, 2)) await failing.Explicit(Grains).OnNextAsync(number);
        await UntilAllAreReadAsync(lagging: 0);
        Assert.IsType<FaultedSubscriptionException>(failing.Errors.Last());

        var letters = Running.Services.GetRequiredKeyedService<IStreamDeadLetters>(Inbox.Provider);
        var (letter, next) = (await letters.ListAsync().SingleAsync(), new Inbox { Stream = failing.Key });
        await Assert.ThrowsAsync<InvalidOperationException>(() => letters.ResendAsync(letter.Id));
        await SubscribeAsync(next);
        Assert.True(await letters.ResendAsync(letter.Id, toAllSubscribers: true));
        await next.UntilAsync("1");
    }

    private sealed class Handler(Task done, bool faults) : IStreamFailureHandler
    {
        public bool WasCalled { get; private set; }

        public bool ShouldFaultSubsriptionOnError => faults;

        public Task OnDeliveryFailure(GuidId id, string provider, StreamId stream, StreamSequenceToken? token)
        {
            WasCalled = true;
            return done;
        }

        public Task OnSubscriptionFailure(GuidId id, string provider, StreamId stream, StreamSequenceToken? token) =>
            done;
    }
}
