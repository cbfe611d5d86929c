using System.Net;
using System.Net.Sockets;

namespace OrleansKv;

/// <summary>
/// A host name resolver that tolerates slow DNS. A lookup outlives the callers that give up on it, so their retries get
/// its answer. While DNS is slow or down, the previous answer is used.
/// </summary>
/// <param name="lookUp">Asks DNS once.</param>
internal sealed class HostNames(Func<string, Task<IPAddress[]>> lookUp, TimeProvider time)
{
    /// <summary>The number of cached host names beyond which the cache is emptied. A cluster has far fewer.</summary>
    private const int MaxNames = 1024;

    /// <summary>
    /// The longest wait for a DNS lookup. It allows for reaching the third name server: glibc waits up to five seconds
    /// for each silent one.
    /// </summary>
    public static readonly TimeSpan MaxLookup = TimeSpan.FromSeconds(12);

    /// <summary>How long a lookup may take before the last answer is used. The host may have moved since.</summary>
    public static readonly TimeSpan SlowLookup = TimeSpan.FromMilliseconds(500);

    /// <summary>How long the answer of a slow lookup is used without any wait for the next one.</summary>
    private static readonly TimeSpan SlowAnswerLife = TimeSpan.FromSeconds(30);

    /// <summary>The lookup state of each host name that was requested. Also the lock for that state.</summary>
    private readonly Dictionary<string, Name> _names = new(StringComparer.OrdinalIgnoreCase);

#pragma warning disable RS0030 // real name servers
    /// <summary>The resolver of the operating system, shared by the whole process.</summary>
    public static HostNames System { get; } = new(LookUpOnOwnThreadAsync, TimeProvider.System);
#pragma warning restore RS0030

    /// <summary>Returns the addresses to connect to: the current ones, or the last ones if DNS is slow.</summary>
    /// <param name="maxWait">The longest wait for a name whose addresses are not known.</param>
    /// <exception cref="SocketException">The name is unknown, or DNS does not answer (TryAgain).</exception>
    public async Task<IPAddress[]> ResolveAsync(string host, TimeSpan maxWait, CancellationToken cancellation)
    {
        if (IPAddress.TryParse(host, out var literal)) return [literal];
        Name name;
        Task lookup;
        lock (_names)
        {
            name = BeginLookup(host);
            lookup = name.Lookup;
            if (name.Addresses is { } known)
            {
                maxWait = SlowLookup - time.GetElapsedTime(name.Began);
                var wasSlow = name.SlowAnswerAt is { } at && time.GetElapsedTime(at) < SlowAnswerLife;
                if (wasSlow || maxWait <= TimeSpan.Zero) return known;
            }
        }
        await lookup.WaitAtMostAsync(maxWait, time, cancellation).ConfigureAwait(false);
        lock (_names)
        {
            if (name.Addresses is { } addresses) return addresses;
            throw lookup.IsCompleted ? FailureOf(host, name.Error) : new SlowDnsException(host);
        }
    }

    /// <summary>Returns the current addresses, however long DNS takes.</summary>
    /// <inheritdoc cref="ResolveAsync" path="/exception"/>
    public async Task<IPAddress[]> ResolveCurrentAsync(string host, CancellationToken cancellation)
    {
        if (IPAddress.TryParse(host, out var literal)) return [literal];
        Name name;
        lock (_names) name = BeginLookup(host);
        await name.Lookup.WaitAsync(cancellation).ConfigureAwait(false);
        lock (_names) return name.Error == SocketError.Success ? name.Addresses! : throw FailureOf(host, name.Error);
    }

    /// <summary>
    /// Resolves a host name, waiting up to <see cref="MaxLookup"/>. Useful before a request whose own timeout is too
    /// short for slow DNS.
    /// </summary>
    /// <returns>No addresses if the name cannot be resolved.</returns>
    public async Task<IPAddress[]> TryResolveAsync(string host, CancellationToken cancellation = default)
    {
        try
        {
            return await ResolveAsync(host, MaxLookup, cancellation).ConfigureAwait(false);
        }
        catch (SocketException)
        {
            return [];
        }
    }

    /// <summary>
    /// Runs a DNS lookup on a dedicated thread. On Unix, .NET's asynchronous lookup blocks a pool thread, and a few
    /// such lookups would stall a node.
    /// </summary>
    private static Task<IPAddress[]> LookUpOnOwnThreadAsync(string host) => Task.Factory.StartNew(
        () => Dns.GetHostAddresses(host), CancellationToken.None,
        TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously, TaskScheduler.Default);

    private static bool IsUnknown(SocketError error) => error is SocketError.HostNotFound or SocketError.NoData;

    private static DnsException FailureOf(string host, SocketError error) => new(
        error, IsUnknown(error) ? $"unknown host: DNS has no address for '{host}'" : $"DNS failed to resolve '{host}'");

    /// <summary>Starts a lookup of the name, unless one is running.</summary>
    private Name BeginLookup(string host)
    {
        if (!_names.TryGetValue(host, out var name))
        {
            if (_names.Count >= MaxNames) _names.Clear();
            _names[host] = name = new();
        }
        if (!name.Lookup.IsCompleted) return name;
        name.Began = time.GetTimestamp();
        name.Lookup = LookUpAsync(host, name);
        return name;
    }

    private async Task LookUpAsync(string host, Name name)
    {
        try
        {
            var found = await lookUp(host).ConfigureAwait(false);
            if (found.Length == 0) throw new SocketException((int)SocketError.NoData);
            lock (_names)
            {
                name.Addresses = found;
                name.Error = SocketError.Success;
                name.SlowAnswerAt = time.GetElapsedTime(name.Began) >= SlowLookup ? time.GetTimestamp() : null;
            }
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            lock (_names)
            {
                name.Error = (e as SocketException)?.SocketErrorCode ?? SocketError.HostNotFound;
                // The address of a deleted name may already belong to another host.
                if (IsUnknown(name.Error)) name.Addresses = null;
            }
        }
    }

    private sealed class Name
    {
        /// <summary>The running lookup, or the last one.</summary>
        public Task Lookup { get; set; } = Task.CompletedTask;

        public long Began { get; set; }

        /// <summary>How the last lookup ended.</summary>
        public SocketError Error { get; set; }

        public IPAddress[]? Addresses { get; set; }

        /// <summary>
        /// The timestamp at which a slow lookup returned these addresses; null if the lookup was fast.
        /// </summary>
        public long? SlowAnswerAt { get; set; }
    }
}

/// <summary>A host name was not resolved. The message is a clause that names DNS and the host.</summary>
internal class DnsException(SocketError error, string message) : SocketException((int)error, message);

/// <summary>The lookup of a host name is still running, so a retry may get its answer.</summary>
internal sealed class SlowDnsException(string host)
    : DnsException(SocketError.TryAgain, $"DNS has not answered for '{host}'");
