using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Providers.States;

namespace OrleansKv.Providers;

/// <summary>
/// Replaces Orleans' silo lifecycle, with two differences: the silo starts even if the storage that it is migrating
/// from is down, and shutdown is bounded by the <see cref="StopDeadline"/>.
/// </summary>
/// <param name="services">Resolves dependencies lazily, because much of Orleans depends on the lifecycle.</param>
internal sealed class ProviderLifecycle(
    ILogger<SiloLifecycleSubject> logger, ILocalSiloDetails silo, StopDeadline deadline, IServiceProvider services)
    : SiloLifecycleSubject(logger, silo)
{
    public override IDisposable Subscribe(string observerName, int stage, ILifecycleObserver observer) =>
        base.Subscribe(
            observerName, stage, services.GetRequiredService<FormerStarts>().Wrap(observerName, stage, observer));

    public override Task OnStop(CancellationToken cancellationToken = default) =>
        base.OnStop(deadline.Follow(cancellationToken));
}
