using OrleansKv.Grains;

namespace OrleansKv.Client;

/// <summary>
/// Switches gateways by changing the key of the store grain that a client calls; every key serves the same store.
/// Orleans sends all calls to a grain through one gateway, even if that node has lost its majority, and assigns each
/// new grain to the next gateway.
/// </summary>
internal sealed class StoreRoute(TimeProvider time)
{
    /// <summary>
    /// The number of grain keys to cycle through, since a new key leads to another gateway. Orleans remembers the
    /// gateways of this many grains, and a node has an activation for each.
    /// </summary>
    private const int Keys = 8192;

    /// <summary>
    /// The minimum time between two changes of the grain key. Without it, a short outage could use up all keys, and
    /// bind them all to the one remaining gateway.
    /// </summary>
    private static readonly TimeSpan ShortestStay = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private volatile int _key;
    private int _lastNew;
    private int? _next;
    private long _since;

    public int Key => _key;

    /// <summary>The nodes that the last status called slow. No route should lead to them.</summary>
    public NodeId[] SlowNodes { get; set; } = [];

    /// <summary>
    /// Returns the store grain with this key, without using the cluster's grain manifest, which is empty while the last
    /// silo stops.
    /// </summary>
    public static IStoreGrain GrainOf(IGrainFactory grains, int key) =>
        grains.GetGrain<IStoreGrain>(GrainId.Create(StoreGrainTypes.Store, GrainIdKeyExtensions.CreateIntegerKey(key)));

    /// <summary>
    /// Sets the grain key to use if the present one fails. It is known to lead to a different node, which a new key may
    /// not.
    /// </summary>
    public void SetNext(int present, int next)
    {
        lock (_gate)
            if (present == _key)
                _next = next;
    }

    /// <summary>Switches to a key that leads to a better node, unless the route has changed meanwhile.</summary>
    public void Move(int present, int better)
    {
        lock (_gate)
        {
            if (present != _key) return;
            _key = better;
            _next = null;
        }
    }

    /// <summary>
    /// Switches to another grain key after an attempt with this one has failed. Concurrent failures cause only one
    /// switch.
    /// </summary>
    public void Leave(int key)
    {
        lock (_gate)
        {
            if (key != _key || time.GetElapsedTime(_since) < ShortestStay) return;
            _key = _next ?? (_lastNew = (_lastNew + 1) % Keys);
            _next = null;
            _since = time.GetTimestamp();
        }
    }
}
