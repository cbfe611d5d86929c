using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OrleansKv;
using OrleansKv.OrleansClient;

if (Arguments.Parse(args) is not { } given)
{
    await Console.Error.WriteLineAsync(Arguments.Usage);
    return 2;
}

var builder = Host.CreateEmptyApplicationBuilder(new());
builder.Services.AddOrleansKvGrainClient(cluster =>
{
    if (given.Invariant == "gateways") cluster.UseGateways(given.ConnectionString.Split(','));
    else
        cluster.UseAdoNetClustering(o =>
            (o.Invariant, o.ConnectionString) = (given.Invariant, given.ConnectionString));
    // A cluster with TLS: 'kv certs create --client sample' has created the certificate, which is the credential.
    if (Environment.GetEnvironmentVariable("KV_CERTS") is { } folder)
        cluster.UseOrleansKvTls(ClusterCertificates.OfClient(
            folder, Environment.GetEnvironmentVariable("KV_CLUSTER") ?? "prod", "sample"));
});
using var host = builder.Build();
await host.StartAsync();
var (answer, code) = await Commands.RunAsync(host.Services, given);
Console.WriteLine(answer);
await host.StopAsync();
return code;
