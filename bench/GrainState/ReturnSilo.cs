using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Storage;
using OrleansKv.Client;

namespace OrleansKv.GrainState;

/// <summary>
/// A silo with accounts and journals, for tests that strand its writes. It reads lines "ID COMMAND KEY [EVENT]", runs
/// them concurrently, and prints "ID RESULT", or only the id after a failure. It logs to standard error.
/// </summary>
/// <remarks>--silo HOST:PORT, and either --server HOST:PORT or --nodes A,B,C --self A for an embedded store</remarks>
internal sealed class ReturnSilo(IServiceProvider services)
{
    private const string Service = "bench";
    private const string Note = "note";

    private readonly IGrainFactory _grains = services.GetRequiredService<IGrainFactory>();
    private readonly IGrainStorage _storage = services.GetRequiredService<IGrainStorage>();
    private readonly IReminderTable _reminders = services.GetRequiredService<IReminderTable>();

    /// <summary>A client for the keys of the providers.</summary>
    private IKeyValueClient Client => services.GetService<IKeyValueClient>()
        ?? services.GetRequiredKeyedService<IKeyValueClient>(OrleansKvEmbedding.ClientName);

    public static async Task RunAsync(string folder, IConfiguration settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddConsole(o => o.LogToStandardErrorThreshold = LogLevel.Trace)
            .AddSimpleConsole(o => o.SingleLine = true).SetMinimumLevel(LogLevel.Warning);
        using var host = builder.UseOrleans(silo => Configure(silo, folder, settings)).Build();
        await host.StartAsync();
        var commands = new ReturnSilo(host.Services);
        while (await Console.In.ReadLineAsync() is { } line) _ = Task.Run(() => commands.AnswerAsync(line.Split(' ')));
    }

    private static void Configure(ISiloBuilder silo, string folder, IConfiguration settings)
    {
        var address = IPEndPoint.Parse(settings["silo"]!);
        silo.Configure<ClusterOptions>(o => (o.ServiceId, o.ClusterId) = (Service, "return"))
            .ConfigureEndpoints(address.Address, address.Port, gatewayPort: 0)
            .Configure<TransactionalStateOptions>(o => o.RemoteTransactionPingFrequency = TimeSpan.FromSeconds(3))
            .UseTransactions().AddLogStorageBasedLogConsistencyProvider().AddStateStorageBasedLogConsistencyProvider();
        if (settings["server"] is { } server)
        {
            silo.Services.AddOrleansKvHttp(o =>
            {
                o.Nodes.Add(server);
                o.Application = Service;
            });
            silo.UseOrleansKvClustering().UseOrleansKvGrainDirectoryAsDefault().UseOrleansKvReminderService()
                .AddOrleansKvGrainStorageAsDefault().AddOrleansKvTransactionalStateStorageAsDefault();
            return;
        }
        silo.UseOrleansKv(o =>
        {
            foreach (var node in settings["nodes"]!.Split(',')) o.Nodes.Add(node);
            o.Self = settings["self"];
            o.DataFolder = folder;
            o.Insecure = true;
        });
    }

    private static async Task<object> DoneAsync(Task work)
    {
        await work;
        return "done";
    }

    private async Task AnswerAsync(string[] words)
    {
        try
        {
            Console.WriteLine($"{words[0]} {await ExecuteAsync(words[1], words[2], words.ElementAtOrDefault(3))}");
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            await Console.Error.WriteLineAsync($"{string.Join(' ', words)}: {e.Message}");
            Console.WriteLine(words[0]);
        }
    }

    private async Task<object> ExecuteAsync(string command, string key, string? entry)
    {
        var (payer, payee) = (_grains.GetGrain<IAccount>($"payer-{key}"), _grains.GetGrain<IAccount>($"payee-{key}"));
        var diary = _grains.GetGrain<IDiary>(key, (key[^1] % 2 == 0 ? typeof(LogDiary) : typeof(StateDiary)).FullName);
        var owner = payer.GetGrainId();
        return command switch
        {
            "pay" => await DoneAsync(payer.PayAsync(payee)),
            "payer" => await payer.GetAsync(),
            "payee" => await payee.GetAsync(),
            "append" => await DoneAsync(diary.AddAsync(entry!)),
            "events" => string.Join(',', await diary.LoadAsync()),
            "write" => await DoneAsync(_storage.WriteStateAsync(Note, owner, new GrainState<Funds>(new()))),
            "clear" => await DoneAsync(_storage.ClearStateAsync(Note, owner, await ReadAsync(owner))),
            "has-state" => (await ReadAsync(owner)).RecordExists,
            "remind" => await DoneAsync(_reminders.UpsertRow(new()
            {
                GrainId = owner,
                ReminderName = Note,
                StartAt = DateTime.UtcNow.AddDays(1),
                Period = TimeSpan.FromDays(1),
            })),
            "has-reminder" => await _reminders.ReadRow(owner, Note) is not null,
            "count" => await Client.ListAsync(key, values: true).CountAsync(),
            "silos" => services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values
                .Count(silo => silo.Status == SiloStatus.Active),
            "deactivate" => await DoneAsync(payer.DeactivateAsync()),
            _ => throw new ArgumentException($"There is no command '{command}'.", nameof(command)),
        };
    }

    private async Task<GrainState<Funds>> ReadAsync(GrainId owner)
    {
        var state = new GrainState<Funds>();
        await _storage.ReadStateAsync(Note, owner, state);
        return state;
    }
}
