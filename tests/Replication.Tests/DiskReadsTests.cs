using Microsoft.Extensions.Time.Testing;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication;

public sealed class DiskReadsTests
{
    private const int Refused = -1;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private readonly FakeTimeProvider _time = new();
    private readonly List<Action> _threads = [];
    private readonly List<int> _answers = [];
    private readonly DiskReads _reads;

    public DiskReadsTests() => _reads = new(parallel: 2, Timeout, _time, _threads.Add);

    [Fact]
    public void A_read_that_hangs_holds_up_only_its_own_thread()
    {
        Begin(5);
        _threads[1]();
        Assert.Equal(2, _threads.Count);
        Assert.Equal([1, 2, 3, 4], _answers);
    }

    [Fact]
    public void A_read_whose_caller_has_given_up_is_refused_without_using_the_disk()
    {
        Begin(2);
        _reads.Run(answer => answer(10), refusal: -10, _answers.Add, maxQueued: Timeout / 4);
        _reads.Run(answer => answer(11), refusal: -11, _answers.Add, maxQueued: Timeout);
        _time.Advance(Timeout / 2);
        _threads[1]();
        Assert.Equal([1, -10, 11], _answers);
    }

    [Fact]
    public void On_a_disk_that_hangs_every_read_is_refused_once_and_no_more_threads_start()
    {
        Begin(3);
        _time.Advance(Timeout);
        _reads.Tick();
        _reads.Tick();
        Assert.Equal(Timeout, _reads.LongestRunning);
        Begin(1);
        Assert.Equal(2, _threads.Count);

        _threads.ForEach(run => run());
        Assert.Equal([Refused, Refused, Refused, 0], _answers);
        Assert.Equal(0, _reads.Count);
    }

    [Fact]
    public void A_read_beyond_the_bound_of_the_queue_is_refused_immediately()
    {
        Begin(2 + Limits.ReplicaQueue + 1);
        Assert.Equal([Refused], _answers);
    }

    private void Begin(int count)
    {
        foreach (var number in Enumerable.Range(0, count)) _reads.Run(answer => answer(number), Refused, _answers.Add);
    }
}
