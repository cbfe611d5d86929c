using System.Net;
using OrleansKv.Client.Retrying;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests.Overload;

/// <summary>How long the calls of Orleans providers wait, in virtual time. docs/grain-state.md, A busy store.</summary>
public sealed class BusyDeadlineTests
{
    private const int Limit = 96;

    private static readonly Operation Set = new("set", Repetition.InWindow);
    private static readonly Attempt<int> Done = new Attempt<int>.Answered(1, true);
    private static readonly Attempt<int> Overloaded = Attempt<int>.NotServed("overloaded", isOverloaded: true);
    private static readonly Attempt<int> Down = Attempt<int>.NotServed("no majority", isOverloaded: false);

    private readonly ScriptedTime _time = new();
    private readonly RetryLoop<string> _loop;
    private bool _isRevoked;

    public BusyDeadlineTests() => _loop = new(new(), _time, new UnshuffledRandom())
    {
        WhileBusy = new(TimeSpan.FromSeconds(Limit), () => _isRevoked),
    };

    private double Seconds => (_time.GetUtcNow() - _time.Start).TotalSeconds;

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_call_outlasts_failures_of_a_process_that_has_stalled(bool isLost)
    {
        var failure = (isLost ? new Attempt<int>.Lost("timed out") : Down) with { Cause = FailureCause.Stalled };
        Assert.Null((await RunAsync(Set, () => Seconds < 60 ? failure : Done)).Error);
    }

    [Fact]
    public async Task A_call_that_is_refused_for_overload_ends_at_the_limit_as_not_applied()
    {
        Assert.IsType<WriteResult.NotApplied>((await RunAsync(Set, () => Overloaded)).Unanswered);
        Assert.InRange(Seconds, Limit - 10, Limit);
    }

    [Fact]
    public async Task A_lost_answer_stays_unknown_however_long_its_retries_are_refused()
    {
        var ended = await RunAsync(Set, () => Seconds == 0 ? new Attempt<int>.Lost("no answer") : Overloaded);
        Assert.IsType<WriteResult.Unknown>(ended.Unanswered);
    }

    [Theory, InlineData(0), InlineData(30)]
    public async Task An_outage_ends_a_call_within_the_usual_deadline_even_if_it_causes_overload(int begin)
    {
        var attempts = 0;
        var ended = await RunAsync(Set, () => Seconds >= begin && attempts++ % 2 == 0 ? Down : Overloaded);
        Assert.IsType<WriteResult.NotApplied>(ended.Unanswered);
        Assert.InRange(Seconds, begin + 8, begin + 13);
    }

    [Theory, InlineData("membership"), InlineData("own deadline"), InlineData("shutdown")]
    public async Task Some_calls_keep_their_deadline(string kind)
    {
        _isRevoked = kind == "shutdown";
        var operation = Set with
        {
            IsUrgent = kind == "membership",
            Deadline = kind == "own deadline" ? TimeSpan.FromSeconds(10) : null,
        };
        Assert.NotNull((await RunAsync(operation, () => Overloaded)).Error);
        Assert.InRange(Seconds, 8, 10);
    }

    [Fact]
    public async Task A_call_waits_for_its_turn_beyond_the_usual_deadline()
    {
        var answer = new TaskCompletionSource<Attempt<int>>();
        var calls = Enumerable.Range(0, SendWindow.InitialPlaces + 100)
            .Select(_ => _loop.RunAsync<int>(Set, ["A"], (_, _, _) => answer.Task, default)).ToArray();
        _time.Advance(TimeSpan.FromSeconds(20));
        answer.SetResult(Done);
        Assert.All(await Task.WhenAll(calls).Soon(), ended => Assert.Null(ended.Error));
    }

    [Fact]
    public async Task The_first_call_of_an_HTTP_client_waits_like_the_others()
    {
        using var client = HttpClientOf(_ => Seconds < 30 ? "overloaded" : null);
        Assert.IsType<ReadResult.Found>(await FinishAsync(() => client.TryGetAsync("k")));
    }

    [Fact]
    public async Task Local_reads_do_not_hide_an_outage()
    {
        using var client = HttpClientOf(query => query.Contains("consistency=local") ? null : "unavailable");
        var local = new ReadOptions { Consistency = Consistency.Local };
        await client.TryGetAsync("k", local).Soon();
        var ended = await Task.Run(async () =>
        {
            var call = client.TrySetAsync("k", Value.FromText("v"));
            while (!call.IsCompleted)
            {
                Assert.IsType<ReadResult.Found>(await client.TryGetAsync("k", local));
                _time.Advance(TimeSpan.FromMilliseconds(100));
            }
            return await call;
        }).Soon();
        Assert.IsType<WriteResult.NotApplied>(ended);
        Assert.InRange(Seconds, 8, 11);
    }

    [Fact]
    public async Task A_local_read_that_keeps_failing_ends_at_the_usual_deadline()
    {
        var ended = await RunAsync(Operation.Get("k", null) with { IsLocal = true }, () => Down);
        Assert.IsType<RetryResult<int>.Unavailable>(ended);
        Assert.InRange(Seconds, 8, 11);
    }

    /// <param name="problemOf">Gets the query of a request, and returns the type of a 503, or null for a value.</param>
    private HttpKeyValueClient HttpClientOf(Func<string, string?> problemOf) => new(
        new() { Nodes = { "a:1" }, CreateHandler = () => new Node(problemOf), WhileBusy = _loop.WhileBusy },
        null, _time, new UnshuffledRandom());

    private Task<RetryResult<int>> RunAsync(Operation operation, Func<Attempt<int>> attempt) =>
        FinishAsync(() => _loop.RunAsync<int>(operation, ["A"], (_, _, _) => Task.FromResult(attempt()), default));

    /// <summary>Runs one call. Outside the test's context, each timer continues it before time moves on.</summary>
    private Task<T> FinishAsync<T>(Func<Task<T>> start) => Task.Run(async () =>
    {
        var call = start();
        while (!call.IsCompleted) _time.AdvanceToNextTimer();
        return await call;
    }).Soon();

    private sealed class Node(Func<string, string?> problemOf) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (problemOf(request.RequestUri!.Query) is { } problem)
                return Task.FromResult(new HttpResponseMessage(HttpStatusCode.ServiceUnavailable)
                {
                    Content = new StringContent($$"""{"type":"urn:orleanskv:{{problem}}"}"""),
                });
            return Task.FromResult(new HttpResponseMessage
            {
                Content = new StringContent("v"),
                Headers = { { "ETag", "\"1\"" }, { "Served-By", "OrleansKv" } },
            });
        }
    }
}
