using System.Buffers.Text;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests;

/// <summary>The console, as far as the node serves it; Process.Tests uses it in a browser.</summary>
public sealed partial class ConsoleTests : ApiTest
{
    [Fact]
    public async Task The_page_and_every_file_that_it_names_are_served_with_their_types()
    {
        var (files, unread) = (new Dictionary<string, string>(), new Queue<string>(["ui"]));
        while (unread.TryDequeue(out var name))
        {
            using var answer = await Node.OpenAsync($"/_/{name}");
            Assert.True(answer.IsSuccessStatusCode, $"{name}: {answer.StatusCode}");
            var text = files[name] = await answer.Content.ReadAsStringAsync();
            Assert.Equal(TypeOf(name), $"{answer.Content.Headers.ContentType}");
            Assert.Equal("nosniff", answer.Headers.GetValues("X-Content-Type-Options").Single());
            var policy = answer.Headers.GetValues("Content-Security-Policy").Single();
            Assert.Contains("default-src 'none'; script-src 'self'; style-src 'self'", policy);
            Assert.DoesNotContain("unsafe", policy);
            foreach (Match named in FileName().Matches(text))
                if ("ui/" + named.Groups[1].Value is var next && !files.ContainsKey(next) && !unread.Contains(next))
                    unread.Enqueue(next);
        }
        Assert.InRange(files.Count, 10, 50);
        const string Forbidden = @"innerHTML|<style|\sstyle=|https?://(?!www\.w3\.org/)";
        Assert.All(files.Values, text => Assert.DoesNotMatch(Forbidden, text));
    }

    [Fact]
    public async Task A_file_is_sent_again_only_if_it_has_changed()
    {
        using var first = await Node.OpenAsync("/_/ui/main.js");
        var tag = $"{first.Headers.ETag}";
        Assert.Equal("no-cache", $"{first.Headers.CacheControl}");
        foreach (var known in new[] { tag, $"W/{tag}", $"\"x\", {tag}", "*" })
        {
            using var again = await Node.OpenAsync("/_/ui/main.js", ("If-None-Match", known));
            Assert.Equal(304, (int)again.StatusCode);
            Assert.Equal(tag, $"{again.Headers.ETag}");
        }
        using var changed = await Node.OpenAsync("/_/ui/main.js", ("If-None-Match", "\"x\""));
        Assert.Equal(200, (int)changed.StatusCode);
        Assert.Equal("", (await Node.SendAsync("HEAD", "/_/ui")).Is(200).Text);
    }

    [Fact]
    public async Task Other_methods_and_paths_are_refused_and_a_slash_at_the_end_is_forgiven()
    {
        foreach (var target in new[] { "/_/ui", "/_/ui/main.js", "/_/ui/nodes/A" })
            Assert.Equal("GET, HEAD", (await PutAsync(target, "1")).Is(405).Header("Allow"));
        string[] unknown = ["/_/ui/none.js", "/_/ui/nodes/", "/_/ui/nodes/D", "/_/ui/index.html/", "/_/uix"];
        foreach (var target in unknown)
            (await GetAsync(target)).IsProblem(404, "reserved");
        using var moved = await Node.OpenAsync("/_/ui/");
        Assert.Equal("/_/ui", moved.RequestMessage!.RequestUri!.AbsolutePath);
    }

    [Fact]
    public async Task An_overloaded_node_still_serves_the_console()
    {
        await using var strict = await ApiNode.StartAsync(CreateStore(), View, Clock, l => l.MaxRequestsPerSecond = 1);
        while ((await strict.SendAsync("GET", "/k")).Status != 429) { }
        (await strict.SendAsync("GET", "/_/ui")).Is(200);
    }

    [Fact]
    public async Task The_status_of_another_node_is_passed_on_and_null_if_it_does_not_answer()
    {
        await using var other = await ApiNode.StartAsync(CreateStore(), View, Clock);
        var status = (await other.SendAsync("GET", "/_/cluster")).Text;
        View.Status = View.Status with
        {
            Nodes = [.. View.Status.Nodes, new("B", "up", true, other.Address.Authority, 0, true, 5, 4096, null)],
        };
        var expected = (await other.SendAsync("GET", "/_/cluster")).Text;
        Assert.NotEqual(status, expected);
        await Poll.UntilAsync("it is passed on", async () => await TextAsync("/_/ui/nodes/B") == expected);
        await other.StopAsync();
        Assert.Equal("null", await TextAsync("/_/ui/nodes/B"));
    }

    [Fact]
    public async Task A_page_is_no_status()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls("http://127.0.0.1:0");
        await using var other = builder.Build();
        other.Run(context => context.Response.WriteAsync("<html>"));
        await other.StartAsync();
        var address = new Uri(other.Urls.Single()).Authority;
        View.Status = View.Status with { Nodes = [new("B", "up", true, address, 0, true, 5, 4096, null)] };
        await Poll.UntilAsync("it is shown", async () => await TextAsync("/_/ui/nodes/B") == "null");
    }

    /// <summary>The tree of keys depends on this: level.js makes such cursors.</summary>
    [Fact]
    public async Task A_listing_may_continue_behind_a_folder()
    {
        foreach (var key in new[] { "a/1", "a/2/3", "a/\U0010FFFD", "b" }) (await PutAsync($"/{key}", "1")).Is(201);
        var cursor = Base64Url.EncodeToString(Encoding.UTF8.GetBytes("a/\U0010FFFF"));
        var page = (await GetAsync($"/_/keys?cursor={cursor}")).Is(200).Json;
        Assert.Equal("b", page.GetProperty("keys").EnumerateArray().Single().GetProperty("key").GetString());
    }

    private async Task<string> TextAsync(string target)
    {
        using var answer = await Node.OpenAsync(target);
        Assert.Equal(200, (int)answer.StatusCode);
        Assert.Equal("application/json", $"{answer.Content.Headers.ContentType}");
        Assert.Equal("no-store", $"{answer.Headers.CacheControl}");
        return await answer.Content.ReadAsStringAsync();
    }

    private static string TypeOf(string name) => Path.GetExtension(name) switch
    {
        ".js" => "text/javascript; charset=utf-8",
        ".css" => "text/css; charset=utf-8",
        ".svg" => "image/svg+xml",
        _ => "text/html; charset=utf-8",
    };

    [GeneratedRegex("""(?:"ui/|'\./)([\w-]+\.(?:js|css|svg))["']""")]
    private static partial Regex FileName();
}
