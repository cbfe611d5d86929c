using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Providers.States;

namespace OrleansKv.Providers;

/// <summary>
/// The lifecycle of a silo that keeps states in OrleansKv. It differs from Orleans' own in two things: a former storage
/// may start late, and the stop has the <see cref="StopDeadline"/>.
/// </summary>
/// <param name="services">For what is resolved late, because much of Orleans depends on the lifecycle.</param>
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
