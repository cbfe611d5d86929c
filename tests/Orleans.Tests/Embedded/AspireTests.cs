using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using OrleansKv.Client;
using OrleansKv.Providers.Tests.Streams;

namespace OrleansKv.Providers.Tests.Embedded;

/// <summary>An AppHost without Aspire's orchestrator: the test starts the silo with its environment.</summary>
[Tier(2)]
public sealed class AspireTests : IDisposable
{
    private readonly TempFolder _folder = new();

    [Fact]
    public async Task A_silo_gets_all_providers_and_its_state_outlasts_the_AppHost()
    {
        for (var run = 1; run <= 2; run++)
        {
            var (builder, port) = (AppHost(), FreePorts.Next());
            var silo = AddSilo(builder, builder.AddOrleansKv("kv", port));
            await using var app = builder.Build();
            var model = app.Services.GetRequiredService<DistributedApplicationModel>();
            await builder.Eventing.PublishAsync(new BeforeStartEvent(app.Services, model)).Soon();
            using var host = Silo(await EnvironmentAsync(builder, silo));
            await host.StartAsync().Soon();
            var grain = host.Services.GetRequiredService<IGrainFactory>().GetGrain<ISavingsGrain>("ada");
            Assert.Equal(run, await grain.AddAsync(1));
            await grain.RemindAsync();
            var inbox = new Inbox();
            await inbox.Implicit(host.Services.GetRequiredService<IClusterClient>()).OnNextAsync("event").Soon();
            await inbox.UntilAsync("event");
            using var store = new HttpKeyValueClient(new() { Nodes = { $"127.0.0.1:{port}" }, Application = "shop" });
            var keys = await store.ListAsync().Select(entry => entry.Key).ToListAsync();
            await host.StopAsync().Soon();
            foreach (var part in new[] { "state/", "reminders/", "/directory/savings", "/members", "streams/" })
                Assert.Contains(keys, key => key.Contains(part));
        }
        Assert.True(Directory.Exists(_folder["kv-data"]));
    }

    [Fact]
    public async Task A_service_that_references_the_store_gets_a_client()
    {
        var builder = AppHost();
        var web = builder.AddExecutable("web", "dotnet", ".")
            .WithReference(builder.AddOrleansKv("kv", FreePorts.Next()));
        await using var app = builder.Build();
        var model = app.Services.GetRequiredService<DistributedApplicationModel>();
        await builder.Eventing.PublishAsync(new BeforeStartEvent(app.Services, model)).Soon();

        var service = Host.CreateEmptyApplicationBuilder(new());
        foreach (var (name, value) in await EnvironmentAsync(builder, web.Resource))
            service.Configuration[name.Replace("__", ":")] = value;
        service.AddOrleansKvClient("kv");
        using var host = service.Build();
        Assert.Equal(1, await host.Services.GetRequiredService<IKeyValueClient>().IncrementAsync("visits"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_store_that_runs_elsewhere_is_a_connection_string(bool isPublished)
    {
        var builder = isPublished ? AppHost("--operation", "publish") : AppHost("--ConnectionStrings:kv", "a:3000");
        var silo = AddSilo(builder, isPublished ? builder.AddOrleansKv("kv") : builder.AddConnectionString("kv"));
        await using var app = builder.Build();
        var given = await EnvironmentAsync(builder, silo);
        Assert.Equal(isPublished ? "{kv.connectionString}" : "a:3000", given["ConnectionStrings__kv"]);
        Assert.Equal("OrleansKv", given["Orleans__Clustering__ProviderType"]);
        Assert.False(Directory.Exists(_folder["kv-data"]));
    }

    [Fact]
    public async Task A_container_is_refused_an_address_that_it_cannot_reach()
    {
        var builder = AppHost();
        var web = builder.AddContainer("web", "web").WithReference(builder.AddOrleansKv("kv", FreePorts.Next()));
        var other = builder.AddContainer("other", "other");
        await using var app = builder.Build();
        var model = app.Services.GetRequiredService<DistributedApplicationModel>();
        await builder.Eventing.PublishAsync(new BeforeStartEvent(app.Services, model)).Soon();
        var e =
            await Assert.ThrowsAsync<DistributedApplicationException>(() => EnvironmentAsync(builder, web.Resource));
        Assert.Contains("'web' cannot reach 'kv'", e.Message);
        await EnvironmentAsync(builder, other.Resource);
    }

    public void Dispose() => _folder.Dispose();

    private static IResource AddSilo(
        IDistributedApplicationBuilder builder, IResourceBuilder<IResourceWithConnectionString> kv) =>
        builder.AddExecutable("silo", "dotnet", ".").WithReference(
            builder.AddOrleans("default").WithOrleansKv(kv, serviceId: "shop").WithStreaming(Inbox.Provider, kv))
            .Resource;

    /// <summary>Without the ports, which the orchestrator assigns.</summary>
    private static async Task<Dictionary<string, string?>> EnvironmentAsync(
        IDistributedApplicationBuilder builder, IResource silo)
    {
        var context = new EnvironmentCallbackContext(builder.ExecutionContext, silo);
        foreach (var step in silo.Annotations.OfType<EnvironmentCallbackAnnotation>()) await step.Callback(context);
        var values = new Dictionary<string, string?>();
        foreach (var (name, value) in context.EnvironmentVariables.Where(each => !each.Key.Contains("__Endpoints__")))
            values[name] = value is string text ? text
                : builder.ExecutionContext.IsPublishMode ? ((IManifestExpressionProvider)value).ValueExpression
                : await ((IValueProvider)value).GetValueAsync().AsTask().Soon();
        return values;
    }

    private static IHost Silo(Dictionary<string, string?> environment)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        foreach (var (name, value) in environment) builder.Configuration[name.Replace("__", ":")] = value;
        builder.Configuration["Orleans:Endpoints:AdvertisedIPAddress"] = "127.0.0.1";
        builder.Configuration["Orleans:Endpoints:SiloPort"] = $"{FreePorts.Next()}";
        builder.Configuration["Orleans:Endpoints:GatewayPort"] = "0";
        return builder.UseOrleans(silo => silo.Configure<ReminderOptions>(o => o.MinimumReminderPeriod = TimeSpan.Zero))
            .Build();
    }

    private IDistributedApplicationBuilder AppHost(params string[] arguments)
    {
        var builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions
        {
            Args = [.. arguments, "--DcpPublisher:CliPath", "unused", "--DcpPublisher:DashboardPath", "unused"],
            DisableDashboard = true,
            ProjectDirectory = _folder.Path,
        });
        builder.Services.AddLogging(logging => logging.ClearProviders());
        return builder;
    }
}
