namespace OrleansKv.Hosting.Tests;

/// <summary>The first token is created in the background: the log is the only place that shows a failure.</summary>
public sealed class FirstTokenLogTests
{
    private const string Secret = "0123456789abcdef0123456789abcdef";

    [Fact]
    public async Task A_failure_is_logged_with_what_to_do_and_without_the_secret()
    {
        var log = await LogOfAsync(() => throw new InvalidDataException("the table is damaged"));
        Assert.Equal(
            "Error: The token 'admin' was not created from the configuration: the table is damaged. Restart the node to"
            + " try again, or create the token with 'kv token bootstrap'",
            Assert.Single(log));
        log = await LogOfAsync(() => new Outcome.Committed(1, true));
        Assert.Equal("Information: The token 'admin' was created from the configuration", Assert.Single(log));
        Assert.Empty(await LogOfAsync(() => new Outcome.ConditionFailed(1)));
    }

    private static async Task<IReadOnlyCollection<string>> LogOfAsync(Func<Outcome> write)
    {
        var log = new NotedLog();
        await HostedNode.CreateFirstTokenAsync(
            Secret, new Store(write), log, TimeProvider.System, CancellationToken.None);
        return log.Lines;
    }

    private sealed class Store(Func<Outcome> write) : ISystemStore
    {
        public Task<ReadResult> GetAsync(string name, CancellationToken cancellationToken) =>
            throw new InvalidOperationException("It is not read.");

        public Task<ReadResult> SettleAsync(string name, CancellationToken cancellationToken) =>
            GetAsync(name, cancellationToken);

        public async Task<Outcome> CompareAndSetAsync(
            string name, Value value, long? revision, CancellationToken cancellationToken)
        {
            await Task.Yield();
            return write();
        }
    }
}
