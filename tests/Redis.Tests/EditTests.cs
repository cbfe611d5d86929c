using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Redis.Tests;

/// <summary>Commands that are a read and a compare-and-set, and changes that fail.</summary>
/// <remarks>docs/redis.md, What a reply promises.</remarks>
public sealed class EditTests : RespTest
{
    private readonly HookedStore _store = new();
    private int _changes;
    private ulong _overtaken;

    /// <summary>Orders by key, so that each command of a pipeline is carried out by itself.</summary>
    public EditTests() => OrdersByKey = true;

    [Fact]
    public async Task A_change_between_the_read_and_the_write_is_not_lost()
    {
        RefuseLocks();
        _store.Change = async (key, _, apply) =>
        {
            if (++_changes <= 2) await OvertakeAsync(key);
            return await apply();
        };
        var client = await ConnectAsync(await StartAsync(_store));
        Assert.Equal(":2 | $2 2x", await client.AskAsync("APPEND k x", "GET k"));
    }

    [Fact]
    public async Task A_command_that_always_loses_ends_as_not_carried_out()
    {
        RefuseLocks();
        var time = new FakeTimeProvider();
        _store.Change = async (key, _, apply) =>
        {
            time.Advance(TimeSpan.FromSeconds(1));
            await OvertakeAsync(key);
            return await apply();
        };
        var client = await ConnectAsync(await StartAsync(_store, time));
        Assert.Matches(@"^-TRYAGAIN .* \| \$1 3$", await client.AskAsync("APPEND k x", "GET k"));
    }

    [Theory]
    [InlineData("APPEND k 1")]
    [InlineData("INCR k")]
    [InlineData("SET k 1 IFNE 2")]
    public async Task An_unknown_outcome_is_an_error_that_says_so_and_is_not_repeated(string command)
    {
        _store.Change = async (_, _, apply) =>
        {
            _changes++;
            await apply();
            return new Outcome.Unknown("No majority answered.");
        };
        var client = await ConnectAsync(await StartAsync(_store));
        Assert.Matches(@"^-UNKNOWN The change may or may not .* \| \$1 1$", await client.AskAsync(command, "GET k"));
        Assert.Equal(1, _changes);
    }

    [Theory]
    [InlineData("SET refused 1", "-TRYAGAIN")]
    [InlineData("MSET a 1 refused 1", "-OOM The disks are full")]
    [InlineData("SET full 1", "-OOM The disks are full")]
    public async Task Only_a_command_that_changed_nothing_asks_to_be_repeated(string command, string reply)
    {
        RefuseLocks();
        _store.Change = async (key, _, apply) => key switch
        {
            "a" => await apply(),
            "full" => new Outcome.InsufficientStorage(""),
            _ => new Outcome.NotApplied(""),
        };
        Assert.StartsWith(reply, await (await ConnectAsync(await StartAsync(_store))).AskAsync(command));
    }

    [Fact]
    public async Task Commands_of_many_clients_at_two_nodes_are_each_applied_once_and_only_what_does_not_fit_fails()
    {
        Limits.MaxValueBytes = 4000;
        _store.Change = async (_, _, apply) =>
        {
            await Task.Yield();
            return await apply();
        };
        // Time stands still, so that no command is late on a busy machine.
        var time = new FakeTimeProvider();
        RespNode[] nodes = [await StartAsync(_store, time), await StartAsync(_store, time)];
        var replies = await Task.WhenAll(Enumerable.Range(0, 12).Select(async i =>
        {
            var command = i < 2 ? $"RPUSH l {new string('x', 4000)}" : "RPUSH l x";
            var client = await ConnectAsync(nodes[i % 2]);
            return (await client.AskAsync([.. Enumerable.Repeat(command, 30)])).Split(" | ");
        }));
        Assert.All(replies[..2].SelectMany(all => all), reply => Assert.StartsWith("-ERR The list would", reply));
        Assert.Equal(
            Enumerable.Range(1, 300),
            replies[2..].SelectMany(all => all).Select(reply => int.Parse(reply[1..])).Order());
    }

    /// <summary>As full disks do. Commands then change their keys one by one, by compare-and-set.</summary>
    private void RefuseLocks() => _store.Inner.BeforeTransaction = _ => new Outcome.InsufficientStorage("");

    private async Task OvertakeAsync(string key) =>
        await _store.Inner.ChangeAsync(Key.From(key), Change.Increment(new(1, ++_overtaken), 1), default);
}
