using System.Net;
using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <summary>Two instances of a web application that share nothing but the store.</summary>
public sealed class WebTests : IAsyncLifetime
{
    private readonly HttpClient _browser =
        new(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { Host = "localhost" } };
    private KvCluster _cluster = null!;
    private int _rendered;

    public async Task InitializeAsync() => _cluster = await KvCluster.StartAsync();

    public async Task DisposeAsync()
    {
        _browser.Dispose();
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task A_login_is_valid_at_every_instance_with_the_same_key_ring()
    {
        await using var stranger = await StartAsync("data-protection/other/");
        await using var first = await StartAsync();
        await using var second = await StartAsync();
        await GetAsync(first, "/login");
        Assert.Equal("ada", await GetAsync(second, "/me"));
        Assert.Equal("unknown", await GetAsync(stranger, "/me"));
    }

    [Fact]
    public async Task A_cached_response_is_shared_until_its_tag_is_evicted()
    {
        await using var first = await StartAsync();
        await using var second = await StartAsync();
        var (page, store) = ($"/page?q={new string('x', 2000)}", Store(second));
        Assert.Equal("1", await GetAsync(first, page));
        await Poll.UntilAsync("it is stored", async () => await _cluster.Client().ListAsync("output/r").AnyAsync());
        await store.EvictByTagAsync("page", default);
        Assert.Equal("1", await GetAsync(second, page));
        await store.EvictByTagAsync("pages", default);
        Assert.Equal("2", await GetAsync(first, page));
    }

    [Fact]
    public async Task Pages_are_served_without_the_cache_if_they_are_too_long_or_the_store_is_down()
    {
        await using var app = await StartAsync();
        await Store(app).SetAsync("k", [1], null, TimeSpan.MaxValue, default);
        Assert.Equal([1], await Store(app).GetAsync("k", default));
        await Store(app).SetAsync("k", new byte[Limits.ValueBytes + 1], ["t"], TimeSpan.FromHours(1), default);
        Assert.Null(await Store(app).GetAsync("k", default));
        _cluster.A.Fault = Faults.Answer((int)HttpStatusCode.InternalServerError);
        Assert.Equal("1", await GetAsync(app, "/page"));
    }

    private static IOutputCacheStore Store(WebApplication app) => app.Services.GetRequiredService<IOutputCacheStore>();

    private Task<string> GetAsync(WebApplication app, string path) => _browser.GetStringAsync(app.Urls.First() + path);

    private async Task<WebApplication> StartAsync(string ring = "data-protection/")
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.ClearProviders();
        builder.Services.AddOrleansKvHttp(o => o.Nodes.Add(_cluster.A.Address));
        builder.Services.AddDataProtection().SetApplicationName("shop").PersistKeysToOrleansKv(ring);
        builder.Services.AddOutputCache().AddOrleansKvOutputCache(o => o.Deadline = Poll.Patience);
        builder.Services.AddAuthentication().AddCookie();
        var app = builder.Build();
        app.UseOutputCache();
        app.MapGet("/login", context =>
            context.SignInAsync(new(new ClaimsIdentity([new(ClaimTypes.Name, "ada")], "password"))));
        app.MapGet("/me", context => context.Response.WriteAsync(context.User.Identity?.Name ?? "unknown"));
        app.MapGet("/page", context => context.Response.WriteAsync($"{Interlocked.Increment(ref _rendered)}"))
            .CacheOutput(policy => policy.Expire(TimeSpan.FromHours(1)).Tag("pages", "all"));
        await app.StartAsync();
        return app;
    }
}
