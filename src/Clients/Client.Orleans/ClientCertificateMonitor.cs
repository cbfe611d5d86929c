using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Client;

/// <summary>
/// Warns daily before the certificate of an Orleans client expires. Its connections stay open for months, so nothing
/// else would show that until a node restarts.
/// </summary>
internal sealed class ClientCertificateMonitor(ClusterCertificates certificates, ILogger log, TimeProvider time)
    : IHostedService, IDisposable
{
    private ITimer? _timer;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _timer ??= time.CreateTimer(_ => Check(), null, TimeSpan.Zero, TimeSpan.FromDays(1));
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _timer?.Dispose();

    private void Check()
    {
        var expiry = certificates.Newest().Expiry;
        if (certificates.FileProblem is { } problem) log.CredentialProblem(problem);
        if (expiry.Time - time.GetUtcNow() > CertificateExpiry.Notice) return;
        var advice = expiry.Authority is { } authority ? $"replace its CA '{authority}'" : "renew it";
        log.CertificateExpires(expiry.Time, advice);
    }
}
