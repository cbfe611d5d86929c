using OrleansKv.TestingHost.Faults;
using OrleansKv.TestingHost.Nodes;

namespace OrleansKv.TestingHost;

/// <summary>A write that <see cref="OrleansKvTestCluster.HoldNextWrite"/> delays until the test releases it.</summary>
public sealed class HeldWrite
{
    private readonly WriteHold _hold;

    internal HeldWrite(WriteHold hold) => _hold = hold;

    /// <summary>Waits until a client has sent the write, and so has finished the reads that precede it.</summary>
    /// <exception cref="TimeoutException">No write of the key has arrived within a minute.</exception>
    public Task WaitUntilHeldAsync() => Waits.ForAsync($"a write of '{_hold.Key}'", _hold.Arrived);

    /// <summary>Ends the hold, and waits until the store has decided the write, if one has arrived.</summary>
    public Task ReleaseAsync() => Waits.ForAsync($"the held write of '{_hold.Key}' to end", _hold.ReleaseAsync());
}
