using System.Collections.Concurrent;
using System.Net.Security;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>
/// Explains a broken connection to an address that has never answered over HTTP. A node's gateway and its Redis port
/// both close the connection when they get an HTTP request, which looks like a crash during the request.
/// </summary>
/// <param name="tlsFor">Returns the TLS options for an https address.</param>
internal sealed class PortCheck(HostNames names, Func<Uri, SslClientAuthenticationOptions> tlsFor)
{
    private const string Advice =
        "Use the node's HTTP address, which 'kv up' prints and the cluster file has as \"http\", as in 127.0.0.1:3000";

    /// <summary>The most addresses that are remembered. In containers, addresses keep changing.</summary>
    private const int MaxAddresses = 512;

    /// <summary>How long a finding is reused, so that a burst of calls probes a port only once.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<string, object?> _answered = new();

    /// <summary>The latest probe of each address. Also the lock for itself.</summary>
    private readonly Dictionary<string, (Task<PortKind> Kind, long Start)> _probes = [];

    /// <summary>Records that an address speaks HTTP, so that its later failures are not delayed by a probe.</summary>
    public void NoteAnswer(Server server)
    {
        if (_answered.ContainsKey(server.Address)) return;
        if (_answered.Count >= MaxAddresses) _answered.Clear();
        _answered[server.Address] = null;
    }

    /// <summary>Replaces the failure of an attempt if its address is not an HTTP port.</summary>
    /// <param name="limit">Ends the wait for the probe, without an exception.</param>
    /// <returns>
    /// A refusal only if the port has answered in another protocol: nothing less proves that a change was not applied.
    /// </returns>
    public async Task<Attempt<KvReply>> ExplainAsync(Server server, Attempt<KvReply> failure, CancellationToken limit)
    {
        if (failure is not Attempt<KvReply>.Lost lost || _answered.ContainsKey(server.Address)) return failure;
        var probe = ProbeOf(server);
        await ((Task)probe).WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return (probe.IsCompletedSuccessfully ? await probe.ConfigureAwait(false) : PortKind.Unknown) switch
        {
            PortKind.Redis => Wrong("a Redis port"),
            PortKind.Orleans => Wrong("an Orleans gateway or silo port"),
            PortKind.Closing => lost with
            {
                Reason = $"{lost.Reason.TrimEnd('.')}. {server.Address} has never answered: check that it is the HTTP "
                    + $"port and not a gateway{(server.IsEncrypted ? "" : ", and whether it needs https")}",
            },
            _ => failure,
        };

        Attempt<KvReply> Wrong(string what) =>
            new Attempt<KvReply>.Refused($"{server.Address} is {what}, not an HTTP port. {Advice}")
            {
                Cause = FailureCause.ForeignServer,
            };
    }

    private Task<PortKind> ProbeOf(Server server)
    {
        lock (_probes)
        {
            if (_probes.TryGetValue(server.Address, out var last)
                && RealClock.Time.GetElapsedTime(last.Start) < Lifetime)
                return last.Kind;
            if (_probes.Count >= MaxAddresses) _probes.Clear();
            var address = new Uri(server.Address);
            var kind = Task.Run(
                () => WrongPorts.IdentifyAsync(address, names, server.IsEncrypted ? tlsFor(address) : null));
            _probes[server.Address] = (kind, RealClock.Time.GetTimestamp());
            return kind;
        }
    }
}
