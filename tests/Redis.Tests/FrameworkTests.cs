using System.Net;
using System.Net.WebSockets;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans;
using Orleans.Hosting;
using Orleans.Runtime;
using Orleans.Storage;
using StackExchange.Redis;

namespace OrleansKv.Redis.Tests;

/// <summary>Microsoft's packages for Redis, as they are published.</summary>
public sealed class FrameworkTests : RespTest
{
    [Fact]
    public async Task The_output_cache_evicts_by_tag()
    {
        var node = (await StartTwoAsync())[0];
        await using var services = new ServiceCollection().AddLogging()
            .AddStackExchangeRedisOutputCache(options => options.ConfigurationOptions = OptionsOf(node))
            .BuildServiceProvider();
        var cache = services.GetRequiredService<IOutputCacheStore>();
        await cache.SetAsync("tagged", [1], ["news"], TimeSpan.FromHours(1), default);
        await cache.SetAsync("other", [2], ["sports"], TimeSpan.FromHours(1), default);
        await cache.EvictByTagAsync("news", default);
        Assert.Null(await cache.GetAsync("tagged", default));
        Assert.Equal([2], await cache.GetAsync("other", default));
    }

    [Fact, Tier(2)]
    public async Task Evicting_a_large_tag_queues_one_page_at_a_time_on_the_shared_connection()
    {
        var node = (await StartTwoAsync())[0];
        await using var services = new ServiceCollection().AddLogging()
            .AddStackExchangeRedisOutputCache(options => options.ConfigurationOptions = OptionsOf(node))
            .BuildServiceProvider();
        var (cache, client) = (services.GetRequiredService<IOutputCacheStore>(), await ConnectAsync(node));
        await client.AskAsync("ZADD __MSOCT_news" + string.Concat(Enumerable.Range(0, 3000).Select(i => $" 1 p{i}")));
        await cache.EvictByTagAsync("news", default);
        Assert.InRange(int.Parse((await client.AskAsync("ZCARD __MSOCT_news"))[1..]), 0, 500);
        await cache.GetAsync("any", default);
        Assert.Equal(":0", await client.AskAsync("DBSIZE"));
    }

    [Fact]
    public async Task The_backplane_of_SignalR_reaches_a_client_of_a_server_at_another_node()
    {
        var nodes = await StartTwoAsync();
        await using var near = await ServeHubAsync(nodes[0]);
        await using var far = await ServeHubAsync(nodes[1]);
        using var socket = new ClientWebSocket();
        await socket.ConnectAsync(new($"ws{far.Urls.Single()[4..]}/chat"), default).Soon();
        await socket.SendAsync(
            "{\"protocol\":\"json\",\"version\":1}\u001e"u8.ToArray(), WebSocketMessageType.Text, true, default);
        await ReceiveAsync("joined");
        await near.Services.GetRequiredService<IHubContext<Chat>>().Clients.Group("room").SendAsync("hello");
        await ReceiveAsync("hello");

        async Task ReceiveAsync(string word)
        {
            for (var (bytes, text) = (new byte[1024], ""); !text.Contains(word);)
                text += Encoding.UTF8.GetString(bytes, 0, (await socket.ReceiveAsync(bytes, default).Soon()).Count);
        }
    }

    [Fact, Tier(2)]
    public async Task A_silo_keeps_its_membership_states_and_reminders_here()
    {
        var node = (await StartTwoAsync())[0];
        using var host = new HostBuilder().UseOrleans(silo => silo
            .ConfigureEndpoints(IPAddress.Loopback, FreePorts.Next(), 0)
            .UseRedisClustering(options => options.ConfigurationOptions = OptionsOf(node))
            .AddRedisGrainStorageAsDefault(options => options.ConfigurationOptions = OptionsOf(node))
            .UseRedisReminderService(options => options.ConfigurationOptions = OptionsOf(node))).Build();
        await host.StartAsync().Soon();
        var (services, grain) = (host.Services, GrainId.Create("cart", "1"));
        var storage = services.GetRequiredService<IGrainStorage>();
        var (state, stale) = (new GrainState<string>("first"), new GrainState<string>("second"));
        await storage.WriteStateAsync("cart", grain, state);
        await Assert.ThrowsAsync<InconsistentStateException>(() => storage.WriteStateAsync("cart", grain, stale));
        await storage.ReadStateAsync("cart", grain, stale);
        Assert.Equal("first", stale.State);

        var reminders = services.GetRequiredService<IReminderTable>();
        var tag = await reminders.UpsertRow(
            new() { GrainId = grain, ReminderName = "r", StartAt = new(2100, 1, 1), Period = TimeSpan.FromDays(1) });
        Assert.Equal(tag, Assert.Single((await reminders.ReadRows(grain)).Reminders).ETag);
        Assert.True(await reminders.RemoveRow(grain, "r", tag!));
        await host.StopAsync().Soon();
        Assert.Empty(node.Refused.Counts);
    }

    private static ConfigurationOptions OptionsOf(RespNode node)
    {
        var patience = (int)Poll.Patience.TotalMilliseconds;
        return ConfigurationOptions.Parse($"{node.Address},connectTimeout={patience},syncTimeout={patience}");
    }

    private static async Task<WebApplication> ServeHubAsync(RespNode node)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Services.AddSignalR().AddStackExchangeRedis(options => options.Configuration = OptionsOf(node));
        var app = builder.Build();
        app.MapHub<Chat>("/chat");
        await app.StartAsync();
        return app;
    }

    private sealed class Chat : Hub
    {
        public override async Task OnConnectedAsync()
        {
            await Groups.AddToGroupAsync(Context.ConnectionId, "room");
            await Clients.Caller.SendAsync("joined");
        }
    }
}
