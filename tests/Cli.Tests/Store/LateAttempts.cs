using Microsoft.AspNetCore.Http;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Store;

/// <summary>docs/retries.md, Late attempts of administrative commands.</summary>
public sealed class LateAttempts
{
    [Theory]
    [InlineData("history end k --yes", 204, null)]
    [InlineData("history keep k --count 1 --yes", 204, null)]
    [InlineData("history purge k", 200, """{"purged":1,"cursor":null}""")]
    [InlineData("token create web --role read", 201, null)]
    public async Task A_command_warns_only_if_its_first_attempt_may_still_arrive(
        string command, int status, string? body)
    {
        foreach (var isLost in new[] { false, true })
        {
            await using var cluster = await ApiCluster.StartAsync();
            cluster.Fault = async context =>
            {
                if (context.Request.Method == "GET") return false;
                if (isLost && cluster.Changes == 1) context.Abort();
                else await AnswerAsync(context.Response);
                return true;
            };
            var terminal = await cluster.RunAsync(command.Split(' '));
            Assert.Equal(isLost, $"{terminal.Error}".Contains("If it arrives late", StringComparison.Ordinal));
        }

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
