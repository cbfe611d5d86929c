// A bank of three silos, and neither a database nor a broker.
//   dotnet run --project samples/Bank                   all three; the page is at http://localhost:5100
//   dotnet run --project samples/Bank -- --silo 1       one of them, 0 to 2
// Further options: --ports 5100, --data bank-data, --interest 00:00:10, and those of UseOrleansKv, such as
// --Store:ReplaceLostDisk true.
using System.Net;
using Bank;
using Orleans.Configuration;

var builder = WebApplication.CreateSlimBuilder(args);
var settings = builder.Configuration;
var first = settings.GetValue("ports", 5100);
if (settings.GetValue<int?>("silo") is not { } number) return await Launcher.RunAsync(args, first);

builder.UseOrleans(silo => silo
    .Configure<ClusterOptions>(o => (o.ServiceId, o.ClusterId) = ("bank", "sample"))
    .ConfigureEndpoints(IPAddress.Loopback, siloPort: first + 3 + number, gatewayPort: 0)
    .Configure<ReminderOptions>(o => o.MinimumReminderPeriod = TimeSpan.FromSeconds(1))
    .AddOrleansKvStreams(History.Bookings)
    .UseOrleansKv(o =>
    {
        // On three machines: app-0:4100, app-1:4100 and app-2:4100, the same folder on each, TLS, and no Self.
        for (var i = 0; i < 3; i++) o.Nodes.Add($"127.0.0.1:{first + 6 + i}");
        o.Self = o.Nodes[number];
        o.DataFolder = Path.Combine(settings["data"] ?? "bank-data", $"silo-{number}");
        o.HttpPort = first + 9; // optional: the store's console and HTTP API
        settings.GetSection("Store").Bind(o);
    }));
builder.Services.AddSingleton(new Branch(number, settings.GetValue("interest", TimeSpan.FromSeconds(10))));
builder.Logging.AddSimpleConsole(o => o.SingleLine = true)
    .SetMinimumLevel(LogLevel.Warning).AddFilter("OrleansKv.Embedded", LogLevel.Information);
builder.WebHost.UseUrls($"http://127.0.0.1:{first + number}");

var app = builder.Build();
app.MapGet("/", () => Results.Stream(typeof(Branch).Assembly.GetManifestResourceStream("index.html")!, "text/html"));
app.MapGet("/accounts/{name}", (string name, IGrainFactory grains) => grains.GetGrain<IAccount>(name).ViewAsync());
app.MapGet(
    "/accounts/{name}/history", (string name, IGrainFactory grains) => grains.GetGrain<IHistory>(name).ReadAsync());
app.MapPost("/accounts/{name}", async (string name, int cents, IGrainFactory grains) =>
    await grains.GetGrain<IAccount>(name).BookAsync(cents) is { } statement
        ? Results.Ok(statement)
        : Results.Conflict("The account does not have that much."));
await app.RunAsync();
return 0;
