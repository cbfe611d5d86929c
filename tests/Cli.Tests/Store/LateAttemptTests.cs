using Microsoft.AspNetCore.Http;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Store;

/// <summary>docs/retries.md, Administrative commands.</summary>
public sealed class LateAttemptTests
{
    [Theory]
    [InlineData("history end k --yes", 204, null)]
    [InlineData("history keep k --count 1 --yes", 204, null)]
    [InlineData("history purge k", 200, """{"purged":1,"cursor":null}""")]
    [InlineData("token create web --role read", 201, null)]
    [InlineData("token revoke web", 204, null)]
    [InlineData("clear --yes", 204, null)]
    [InlineData("del --prefix a/ --yes", 200, """{"deleted":1,"cursor":null,"complete":true}""")]
    public async Task A_command_is_retried_with_its_own_idempotency_key(string command, int status, string? body)
    {
        var keys = new List<string?>();
        await using var cluster = await ApiCluster.StartAsync();
        cluster.Fault = async context =>
        {
            if (context.Request.Method == "GET") return false;
            keys.Add(context.Request.Headers["Idempotency-Key"]);
            if (keys.Count == 1) context.Abort();
            else await AnswerAsync(context.Response);
            return true;
        };
        for (var run = 0; run < 2; run++) await cluster.RunAsync(command.Split(' '));
        Assert.Equal(3, keys.OfType<string>().Count());
        Assert.Equal(keys[0], keys[1]);
        Assert.NotEqual(keys[1], keys[2]);

        Task AnswerAsync(HttpResponse response)
        {
            response.StatusCode = status;
            response.Headers["Served-By"] = "OrleansKv";
            if (body is null) return Task.CompletedTask;
            response.ContentType = Value.Json;
            return response.WriteAsync(body);
        }
    }
}
