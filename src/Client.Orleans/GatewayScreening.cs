using System.Net;

namespace OrleansKv.Client;

/// <summary>
/// Filters out gateway addresses that have been silent since they were listed, such as hung nodes and addresses that
/// drop packets. Orleans would otherwise wait for each of them, at startup or during a call.
/// </summary>
internal sealed class GatewayScreening(Func<IPEndPoint, Task<ProbeResult>> probe, TimeProvider time)
{
    /// <summary>How long to wait for the remaining probes after the first gateway has answered.</summary>
    public static readonly TimeSpan MaxLag = TimeSpan.FromMilliseconds(500);

    /// <summary>The last probe of each listed address; empty until a gateway has answered.</summary>
    private volatile Dictionary<IPEndPoint, Task<ProbeResult>> _probes = [];

    /// <returns>The addresses that Orleans may use; all of them if none has answered.</returns>
    public async Task<IPEndPoint[]> FilterAsync(IPEndPoint[] gateways)
    {
        var earlier = _probes;
        var probes = gateways.ToDictionary(
            gateway => gateway, gateway => ProbeUnlessHeardAsync(gateway, earlier.GetValueOrDefault(gateway)));
        if (!await GatewayProbe.AnyAnswersAsync([.. probes.Values]).ConfigureAwait(false))
        {
            _probes = [];
            return gateways;
        }
        _probes = probes;
        await Task.WhenAll(probes.Values).WaitAtMostAsync(MaxLag, time, CancellationToken.None).ConfigureAwait(false);
        List<IPEndPoint> usable = [];
        foreach (var (gateway, running) in probes)
        {
            var result = running.IsCompleted ? await running.ConfigureAwait(false) : ProbeResult.Silent;
            // A gateway that refuses would fail an attempt to start. Later it costs nothing, and it may come back.
            if (result == ProbeResult.Answers || (result == ProbeResult.Refuses && earlier.Count > 0))
                usable.Add(gateway);
        }
        return [.. usable];
    }

    private async Task<ProbeResult> ProbeUnlessHeardAsync(IPEndPoint gateway, Task<ProbeResult>? earlier) =>
        earlier is { IsCompleted: true } && await earlier.ConfigureAwait(false) is not ProbeResult.Silent and var heard
            ? heard
            : await probe(gateway).ConfigureAwait(false);
}
