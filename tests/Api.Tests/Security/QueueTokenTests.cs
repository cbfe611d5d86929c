namespace OrleansKv.Api.Tests.Security;

public sealed class QueueTokenTests : SecuredTest
{
    [Theory, InlineData("app/jobs/", 204), InlineData("jobs/", 403)]
    public async Task A_receipt_is_of_use_only_to_a_token_that_may_write_its_queue(string queue, int status)
    {
        foreach (var route in new[] { "extend", "nack", "ack" })
        {
            var receipt = await ClaimAsync(queue);
            (await SendAsync("app-reader", "POST", $"/_/{route}?receipt={receipt}")).Is(403);
            (await SendAsync("app-writer", "POST", $"/_/{route}?receipt={receipt}")).Is(status);
        }
        string[] operations =
        [
            $$"""{"op":"ack","receipt":"{{await ClaimAsync(queue)}}"}""",
            $$"""{"op":"push","prefix":"{{queue}}","value":1,"delay":5}""",
        ];
        foreach (var body in operations.Select(operation => $$"""{"then":[{{operation}}]}"""))
        {
            (await SendAsync("app-reader", "POST", "/_/txn", Json(body))).Is(403);
            (await SendAsync("app-writer", "POST", "/_/txn", Json(body))).Is(status == 204 ? 200 : status);
        }
    }

    [Fact]
    public async Task A_token_claims_and_sees_only_its_own_queues()
    {
        (await SendAsync("app-writer", "POST", "/_/claim?prefix=app/jobs/&idempotencyKey=a")).Is(204);
        (await SendAsync("app-writer", "POST", "/_/claim?prefix=app")).Is(403);
        (await SendAsync("app-writer", "POST", "/_/apps/shop/_/claim?prefix=app/jobs/")).Is(403);
        foreach (var route in new[] { "queue", "dead" })
        {
            (await SendAsync("app-reader", "GET", $"/_/{route}?prefix=app/jobs/")).Is(200);
            (await SendAsync("app-reader", "GET", $"/_/{route}?prefix=jobs/")).Is(403);
        }
    }

    [Fact]
    public async Task A_receipt_does_not_reach_into_another_application()
    {
        var receipt = await ClaimAsync("jobs/");
        (await SendAsync("writer", "POST", $"/_/apps/shop/_/ack?receipt={receipt}")).Is(412);
        (await SendAsync("writer", "POST", $"/_/ack?receipt={receipt}")).Is(204);
    }

    private async Task<string> ClaimAsync(string queue)
    {
        await SendAsync("writer", "POST", $"/_/push?prefix={queue}", Json("""{"value":1}"""));
        return (await SendAsync("writer", "POST", $"/_/claim?prefix={queue}")).Json.GetProperty("receipt").GetString()!;
    }
}
