using System.Runtime.InteropServices;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// Keeps the calling thread on the processor on which it runs, until it is disposed. The loop of a run and its fibers
/// wake each other thousands of times a second, and never run at the same time: that costs a third less on one
/// processor than across two. Does nothing on systems other than Linux.
/// </summary>
internal sealed class Processor : IDisposable
{
    /// <summary>As many bits as the C library's own set of processors has.</summary>
    private const int Words = 1024 / 64;

    private readonly ulong[]? _before;

    /// <summary>Chooses the processor that the calling thread is on now.</summary>
    public Processor()
        : this(OperatingSystem.IsLinux() ? GetProcessor() : -1)
    {
    }

    private Processor(int number)
    {
        Number = number;
        if (number is < 0 or >= Words * 64) return;
        var before = new ulong[Words];
        if (Call(GetAffinity, before) < 0) return;
        var one = new ulong[Words];
        one[number / 64] = 1UL << (number % 64);
        if (Call(SetAffinity, one) == 0) _before = before;
    }

    private int Number { get; }

    /// <summary>Moves the calling thread to this processor.</summary>
    public Processor Join() => new(Number);

    public void Dispose()
    {
        if (_before is not null) _ = Call(SetAffinity, _before);
    }

    /// <summary>
    /// For the calling thread. The controls are compiled without marshaling, so it passes an address.
    /// </summary>
    private static int Call(Func<int, nint, nint, int> function, ulong[] mask)
    {
        var pinned = GCHandle.Alloc(mask, GCHandleType.Pinned);
        try
        {
            return function(0, Words * sizeof(ulong), pinned.AddrOfPinnedObject());
        }
        finally
        {
            pinned.Free();
        }
    }

#pragma warning disable SYSLIB1054 // generated code would need unsafe code in the tests
    [DllImport("libc", EntryPoint = "sched_getcpu")]
    private static extern int GetProcessor();

    [DllImport("libc", EntryPoint = "sched_getaffinity")]
    private static extern int GetAffinity(int thread, nint size, nint mask);

    [DllImport("libc", EntryPoint = "sched_setaffinity")]
    private static extern int SetAffinity(int thread, nint size, nint mask);
#pragma warning restore SYSLIB1054
}
