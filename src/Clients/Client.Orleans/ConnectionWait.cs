using System.Data.Common;
using System.Runtime.ExceptionServices;
using System.Security.Authentication;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Messaging;
using OrleansKv.Grains;

namespace OrleansKv.Client;

/// <summary>
/// Keeps a starting client waiting for its cluster. A definite configuration error fails the start. Other errors look
/// like a cluster that is down, so a warning says what to check.
/// </summary>
internal sealed partial class ConnectionWait(IServiceProvider services, ILogger<ConnectionWait> log)
    : IClientConnectionRetryFilter, ILifecycleParticipant<IClusterClientLifecycle>, IDisposable
{
    private const string Advice =
        "Use the gateway addresses that 'kv up' prints, or \"gateway\" in the cluster file. By default, the port is "
        + "the HTTP port plus 300, as in 127.0.0.1:3300.";

#pragma warning disable RS0030 // real connections, as those of Orleans
    private static readonly TimeProvider Time = TimeProvider.System;
#pragma warning restore RS0030

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan WarningPeriod = TimeSpan.FromSeconds(5);

    private ITimer? _warnings;
    private long? _warnedAt;

    private GatewayAddresses? Gateways => services.GetService<IGatewayListProvider>() as GatewayAddresses;

    /// <summary>
    /// Arranges a periodic warning until the client has connected. It needs a timer, because a silo port that was
    /// mistaken for a gateway accepts the connection, so no attempt ever fails.
    /// </summary>
    public void Participate(IClusterClientLifecycle lifecycle)
    {
        if (Gateways is not { } gateways) return;
        gateways.Connecting = () => _warnings ??= Time.CreateTimer(
            _ => StillWaiting(log, gateways), null, WarningPeriod, WarningPeriod);
        lifecycle.Subscribe(nameof(ConnectionWait), ServiceLifecycleStage.First, connected =>
        {
            Dispose();
            return Task.CompletedTask;
        });
    }

    public async Task<bool> ShouldRetryConnectionAttempt(Exception exception, CancellationToken cancellationToken)
    {
        // Mistakes in the configuration: no later attempt would succeed.
        if (exception is ArgumentException or InvalidOperationException
            or AggregateException { InnerException: InvalidOperationException }) // no driver for the database
            return false;
        for (var cause = exception; cause is not null; cause = cause.InnerException)
            if (cause is AuthenticationException || IsRefusedByDatabase(cause))
                ExceptionDispatchInfo.Throw(cause);
        if (Gateways is { } gateways
            && await WrongPorts.DescribeAsync(gateways.Given, cancellationToken).ConfigureAwait(false) is { } why)
            throw new InvalidOperationException($"No address is an Orleans gateway: {why}. {Advice}");
        if (Gateways is null && (_warnedAt is not { } last || Time.GetElapsedTime(last) >= WarningPeriod))
        {
            _warnedAt = Time.GetTimestamp();
            NoGatewayFound(log, exception.Message);
        }
        await Task.Delay(RetryPause, Time, cancellationToken).ConfigureAwait(false);
        return true;
    }

    public void Dispose() => _warnings?.Dispose();

    /// <summary>
    /// Whether the membership database reported a wrong login, an unknown database or a missing permission.
    /// </summary>
    private static bool IsRefusedByDatabase(Exception e) =>
        e is DbException { SqlState: ['2', '8', ..] or "3D000" or "42501" };

    [LoggerMessage(
        361, LogLevel.Warning,
        "Still waiting for an OrleansKv gateway. Check that the nodes and their silos are up ('kv doctor'), and that "
        + "this client reads their membership database. The last attempt failed: {Reason}")]
    private static partial void NoGatewayFound(ILogger log, string reason);

    [LoggerMessage(
        360, LogLevel.Warning,
        "Still waiting for an OrleansKv gateway at {Gateways}. Check that the nodes and their silos are up ('kv "
        + "doctor'), that DNS resolves their names, that the client uses TLS if they do, and that its cluster id is '"
        + ClusterName.Default + "'. " + Advice)]
    private static partial void StillWaiting(ILogger log, GatewayAddresses gateways);
}
