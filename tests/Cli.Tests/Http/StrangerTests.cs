using Microsoft.AspNetCore.Http;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Http;

/// <summary>At the address of a node there may be a proxy, a sign-in page or another program.</summary>
public class StrangerTests
{
    private const string Page = "<html><head><title>Sign in</title></head></html>";

    [Theory]
    [InlineData(404)]
    [InlineData(200)]
    public async Task Another_server_answers_and_the_one_that_is_no_node_is_named(int status)
    {
        await using var cluster = await ApiCluster.StartAsync(2);
        cluster.Put("k", "v"u8.ToArray(), "text/plain");
        cluster.A.FailFirst(int.MaxValue, context => SendAsync(context, status));
        var terminal = await cluster.RunAsync("get", "k");
        Assert.Equal("v", terminal.Out.ToString());
        Assert.Equal(
            $"A sent a response that is not from an OrleansKv node ({cluster.A.Address} answered {status} with the "
            + "page 'Sign in'); B answered\n",
            terminal.Error.ToString());
        Assert.Equal("created, revision 1\n", (await cluster.RunAsync("set", "other", "w")).Out.ToString());
        Assert.Equal("deleted\n", (await cluster.RunAsync("del", "k")).Out.ToString());
    }

    [Theory]
    [InlineData(5, "set", "k", "v")]
    [InlineData(5, "del", "k")]
    [InlineData(5, "clear", "--yes")]
    [InlineData(4, "get", "k")]
    [InlineData(4, "keys")]
    [InlineData(4, "token", "list")]
    public async Task No_answer_of_a_page_is_taken_for_a_result(int code, params string[] words)
    {
        await using var cluster = await ApiCluster.StartAsync();
        cluster.A.FailFirst(int.MaxValue, context => SendAsync(context, 200));
        var terminal = cluster.Terminal();
        Assert.Equal(code, await terminal.RetryAsync([.. words, "--timeout", "0.5"]));
        Assert.Contains("answered 200 with the page 'Sign in'", terminal.Error.ToString());
        Assert.Equal("", terminal.Out.ToString());
    }

    [Fact]
    public async Task A_node_that_runs_without_TLS_is_reported_as_such()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var host = "";
        cluster.Fault = context =>
        {
            host = context.Request.Host.Value;
            return Task.FromResult(false);
        };
        await cluster.RunAsync("keys");
        var terminal = cluster.Terminal();
        Assert.Equal(4, await terminal.RunAsync("keys", "--server", $"https://{host}"));
        Assert.Contains("it answers without TLS", $"{terminal.Error}");
    }

    private static Task SendAsync(HttpContext context, int status)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = "text/html";
        return context.Response.WriteAsync(Page);
    }
}
