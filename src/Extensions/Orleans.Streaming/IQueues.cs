namespace OrleansKv.Streaming;

/// <summary>Lets a producer append to the queues of a stream provider.</summary>
/// <remarks>Every failure is an <see cref="OrleansException"/>, which can travel to the caller of a grain.</remarks>
internal interface IQueues
{
    Task<int> CountAsync(CancellationToken cancellation);

    /// <param name="id">An id that all attempts share, so that the entry is stored once.</param>
    /// <returns>When it completes, the entry is on the disks of a majority.</returns>
    Task AppendAsync(int queue, byte[] entry, string id);
}
