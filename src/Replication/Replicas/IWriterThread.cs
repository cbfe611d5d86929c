namespace OrleansKv.Replication.Replicas;

/// <summary>A thread that sleeps until there is work.</summary>
internal interface IWriterThread : IDisposable
{
    void Start(Action run);

    /// <summary>
    /// Sleeps until woken, or until the timeout. Called by the thread itself. Returns immediately if it was woken since
    /// it last slept.
    /// </summary>
    void Sleep(int milliseconds = Timeout.Infinite);

    void Wake();

    void Join();
}

internal sealed class WriterThread(string name) : IWriterThread
{
    private readonly AutoResetEvent _work = new(false);
    private Thread? _thread;

    public void Start(Action run)
    {
        _thread = new Thread(() => run()) { IsBackground = true, Name = name };
        _thread.Start();
    }

    public void Sleep(int milliseconds) => _work.WaitOne(milliseconds);

    public void Wake() => _work.Set();

    public void Join() => _thread?.Join();

    public void Dispose() => _work.Dispose();
}
