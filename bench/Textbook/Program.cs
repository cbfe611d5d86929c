// One silo of the textbook Orleans design: a grain per key, with its state and the membership table in PostgreSQL.
//   Textbook --http PORT --silo PORT --gateway PORT --postgres PORT --tuned true|false
// HTTP only serves the benchmark's own queries. The load arrives through the gateway.
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Npgsql;
using Orleans.Configuration;
using Orleans.Storage;
using OrleansKv.Textbook;

const string Invariant = "Npgsql";
var builder = WebApplication.CreateSlimBuilder(args);
var settings = builder.Configuration;
var database = new NpgsqlConnectionStringBuilder
{
    Host = "127.0.0.1",
    Port = settings.GetValue<int>("postgres"),
    Username = "bench",
    Database = "postgres",
    MaxPoolSize = 24, // the three pools together have a connection for each of 64 callers
    MaxAutoPrepare = 20,
    NoResetOnClose = true,
    Enlist = false,
    SslMode = SslMode.Disable,
    GssEncryptionMode = GssEncryptionMode.Disable,
}.ConnectionString;
await Schema.EnsureAsync(database);

builder.Logging.ClearProviders().AddSimpleConsole().SetMinimumLevel(LogLevel.Warning);
builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, settings.GetValue<int>("http")));
builder.UseOrleans(silo =>
{
    silo.Configure<ClusterOptions>(o => o.ClusterId = o.ServiceId = TextbookSettings.ClusterId);
    silo.ConfigureEndpoints(IPAddress.Loopback, settings.GetValue<int>("silo"), settings.GetValue<int>("gateway"));
    silo.UseAdoNetClustering(o =>
    {
        o.Invariant = Invariant;
        o.ConnectionString = database;
    });
    silo.AddAdoNetGrainStorageAsDefault(o =>
    {
        o.Invariant = Invariant;
        o.ConnectionString = database;
    });
    // Orleans' binary format, because the default, JSON, would cost this design more CPU time.
    silo.Services.AddSingleton<IGrainStorageSerializer, OrleansGrainStorageSerializer>();
    silo.UseTransactions();
    if (settings.GetValue<bool>("tuned")) Tune(silo);
});
var app = builder.Build();
app.MapGet("/silos", async (IGrainFactory grains) =>
    $"{(await grains.GetGrain<IManagementGrain>(0).GetHosts(onlyActive: true)).Count}");
app.MapGet("/allocated", () => $"{GC.GetTotalAllocatedBytes()}");
await app.RunAsync();

// Applies the failure detection of the store's nodes (SiloFactory.DetectFailures), and a short response timeout.
static void Tune(ISiloBuilder silo)
{
    silo.Configure<SiloMessagingOptions>(o => o.ResponseTimeout = TextbookSettings.TunedResponseTimeout);
    silo.Configure<ClusterMembershipOptions>(o =>
    {
        o.ProbeTimeout = TimeSpan.FromSeconds(1);
        o.MinProbeTimeout = o.ProbeTimeout;
        o.MaxProbeTimeout = o.ProbeTimeout;
        o.NumMissedProbesLimit = 3;
        o.TableRefreshTimeout = TimeSpan.FromSeconds(5);
        o.IAmAliveTablePublishTimeout = TimeSpan.FromSeconds(5);
    });
}
