using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace OrleansKv.Runner.Systems;

/// <summary>Builds a host for one client.</summary>
internal static class ClientHost
{
    public static IHost With(Action<IServiceCollection> register)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        register(builder.Services.AddSingleton<IHostLifetime, NoLifetime>());
        return builder.Build();
    }

    /// <summary>The default lifetime would keep Ctrl+C from ending the benchmark.</summary>
    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
