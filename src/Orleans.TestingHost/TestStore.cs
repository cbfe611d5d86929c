using System.IO.Compression;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Embedded;

namespace OrleansKv.TestingHost;

/// <summary>
/// The store of one test cluster: a node beside its silos, which is open while any of them exists. So silos may start
/// one by one, and no stop or kill takes a majority away.
/// </summary>
/// <remarks>
/// Orleans does not say when a test cluster ends. So that no folder is left behind, the files wait in memory while
/// there is no silo.
/// </remarks>
internal sealed class TestStore
{
    private readonly Lock _gate = new();
    private Opening? _open;
    private Task<byte[]?> _files = Task.FromResult<byte[]?>(null);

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
            _open ??= new(_files);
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
            return _files = Task.Run(opening.CloseAsync);
        }
    }

    /// <summary>The time from the first silo to the last.</summary>
    private sealed class Opening
    {
        /// <param name="files">What the folder held when the node was last closed.</param>
        public Opening(Task<byte[]?> files)
        {
            var folder = Directory.CreateTempSubdirectory("orleanskv-test-").FullName;
            Node = EmbeddedNode.Alone(folder, httpPort: null, NullLoggerFactory.Instance);
            Started = Task.Run(async () =>
            {
                if (await files is { } zip) await ZipFile.ExtractToDirectoryAsync(new MemoryStream(zip), folder);
                await Node.StartAsync(CancellationToken.None);
            });
        }

        public EmbeddedNode Node { get; }

        public Task Started { get; }

        public int Silos { get; set; }

        public async Task<byte[]?> CloseAsync()
        {
            await Started.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Node.CloseAsync();
            using var zip = new MemoryStream();
            var folder = Node.DataFolder!;
            await ZipFile.CreateFromDirectoryAsync(folder, zip, CompressionLevel.Fastest, includeBaseDirectory: false);
            Directory.Delete(folder, recursive: true);
            return zip.ToArray();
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
