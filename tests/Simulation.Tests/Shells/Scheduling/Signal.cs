using System.Runtime.InteropServices;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// A semaphore that blocks without spinning. On Linux it is the C library's, because all of .NET's wait handles share
/// one lock: a switch between two threads takes ten times as long with them, and parallel runs wait for each other.
/// </summary>
internal sealed class Signal
{
    private const int WordsOfSemaphore = 4;

    private readonly long[] _native = GC.AllocateArray<long>(WordsOfSemaphore, pinned: true);
    private readonly Semaphore? _managed;

    public Signal()
    {
        if (!OperatingSystem.IsLinux()) _managed = new(0, int.MaxValue);
        else if (Initialize(Address, isShared: 0, count: 0) != 0) throw new IOException("sem_init failed.");
    }

    private nint Address => Marshal.UnsafeAddrOfPinnedArrayElement(_native, 0);

    public void Set()
    {
        if (_managed is not null) _managed.Release();
        else if (Post(Address) != 0) throw new IOException("sem_post failed.");
        GC.KeepAlive(_native);
    }

    public void Wait()
    {
        if (_managed is not null) _managed.WaitOne();
        else while (Take(Address) != 0) { } // interrupted by a signal handler
        GC.KeepAlive(_native);
    }

#pragma warning disable SYSLIB1054 // generated code would need unsafe code in the tests
    [DllImport("libc", EntryPoint = "sem_init")]
    private static extern int Initialize(nint semaphore, int isShared, uint count);

    [DllImport("libc", EntryPoint = "sem_post")]
    private static extern int Post(nint semaphore);

    [DllImport("libc", EntryPoint = "sem_wait")]
    private static extern int Take(nint semaphore);
#pragma warning restore SYSLIB1054
}
