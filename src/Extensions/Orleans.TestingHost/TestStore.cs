using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Embedded;

namespace OrleansKv.TestingHost;

/// <summary>
/// The store of one test cluster: a node beside its silos, which is open while any of them exists. So silos may start
/// one by one, and no stop or kill takes a majority away.
/// </summary>
internal sealed class TestStore
{
    private readonly Lock _gate = new();
    private readonly TestFolder _files = new();
    private Opening? _open;
    private Task _closed = Task.CompletedTask;

    public void Serve(ISiloBuilder silo)
    {
        silo.Services.AddSingleton(_ => Join())
            .AddSingleton(s => s.GetRequiredService<Use>().Opening.Node)
            .AddKeyedSingleton<IHostedService>(OrleansKvEmbedding.ClientName, (s, _) => s.GetRequiredService<Use>());
        silo.UseEmbeddedNode(useGrainDirectory: false);
    }

    private Use Join()
    {
        lock (_gate)
        {
            _open ??= new(_files, _closed);
            _open.Silos++;
            return new(this, _open);
        }
    }

    private Task Leave(Opening opening)
    {
        lock (_gate)
        {
            if (--opening.Silos > 0) return Task.CompletedTask;
            _open = null;
            return _closed = Task.Run(() => opening.CloseAsync(_files));
        }
    }

    /// <summary>One run of the store's node, from the start of the first silo until the last is disposed.</summary>
    private sealed class Opening
    {
        /// <param name="closed">Completes when the previous run has closed and saved its files.</param>
        public Opening(TestFolder files, Task closed)
        {
            var folder = TestFolder.Create();
            Node = EmbeddedNode.Alone(folder, httpPort: null, NullLoggerFactory.Instance);
            Started = Task.Run(async () =>
            {
                await closed;
                files.Open(folder);
                await Node.StartAsync(CancellationToken.None);
            });
        }

        public EmbeddedNode Node { get; }

        public Task Started { get; }

        public int Silos { get; set; }

        public async Task CloseAsync(TestFolder files)
        {
            await Started.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Node.CloseAsync();
            files.Close(Node.DataFolder!);
        }
    }

    /// <summary>Keeps the store open until the silo's host is disposed.</summary>
    private sealed class Use(TestStore store, Opening opening) : IHostedLifecycleService, IAsyncDisposable
    {
        private int _disposed;

        public Opening Opening => opening;

        public Task StartingAsync(CancellationToken cancellationToken) => opening.Started.WaitAsync(cancellationToken);

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public async ValueTask DisposeAsync()
        {
            if (Interlocked.Exchange(ref _disposed, 1) == 0) await store.Leave(opening);
        }
    }
}
