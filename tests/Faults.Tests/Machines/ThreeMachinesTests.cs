using Xunit.Abstractions;

namespace OrleansKv.Faults.Machines;

/// <summary>
/// A cluster on several machines, with names, TLS, tokens and the membership in the store, as an operator sets it up
/// and keeps it running.
/// </summary>
/// <remarks>
/// docs/installing.md, Three machines. Each run of kv is a new process, which has two seconds for its first TLS
/// handshake. Beside the load of another test, that is not always enough.
/// </remarks>
[Collection(ExclusiveCollection.Name)]
public sealed class ThreeMachinesTests(ThreeMachines machines, ITestOutputHelper output)
    : IClassFixture<ThreeMachines>, IAsyncLifetime
{
    private static readonly string[] Nodes = ["A", "B", "C"];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (Machine.Missing is not null) return;
        var logs = await Task.WhenAll(machines.All.Select(machine => machine.LogAsync()));
        output.WriteLine(string.Join('\n', machines.Times.Concat(logs)));
    }

    [MachineFact]
    public async Task What_is_set_at_one_machine_is_read_at_all_also_at_one_that_was_down()
    {
        await KvAsync("set first one --server A");
        await AllShowAsync("first", "one");

        await machines["kv2"].RunAsync("systemctl stop orleanskv");
        await KvAsync("set first two --server A");
        await KvAsync("set second two --server C");
        await machines["kv2"].RunAsync("systemctl start orleanskv");
        await KvAsync("status --wait");
        await AllShowAsync("first", "two");
        await AllShowAsync("second", "two");
        await NothingDiffersAsync();
    }

    [MachineFact]
    public async Task Two_machines_serve_while_the_third_has_no_power_and_it_comes_back_by_itself()
    {
        await KvAsync("set power on --server C");
        await machines["kv3"].PowerOffAsync();
        await KvAsync("set power off");
        Assert.Equal("off", await KvAsync("get power --server B"));
        await machines["kv3"].PowerOnAsync();
        await KvAsync("status --wait");
        await AllShowAsync("power", "off");
        await NothingDiffersAsync();
    }

    [LongMachineFact]
    public async Task Clients_see_no_error_while_the_machines_are_upgraded_and_one_is_replaced()
    {
        await using var client = new SteadyClient(
            machines, machines.FileOfOperator("prod/certs/ca.crt"), machines.FileOfOperator("web.token"));
        await client.ContinueAsync();
        await machines.FollowAsync("Upgrading the machines");
        await client.ContinueAsync();

        await KvAsync("set kept safe");
        await machines.ReplaceAsync("kv3");
        await machines.FollowAsync("Replacing a machine");
        await client.ContinueAsync();
        await client.StopAsync();
        await AllShowAsync("kept", "safe");
        await NothingDiffersAsync();
    }

    private Task<string> KvAsync(string words) => machines.Operator.RunAsync($"./kv {words}");

    private async Task AllShowAsync(string key, string value)
    {
        foreach (var node in Nodes) Assert.Equal(value, await KvAsync($"get {key} --server {node}"));
    }

    private async Task NothingDiffersAsync() =>
        Assert.Contains("no differences", await KvAsync("verify"), StringComparison.Ordinal);
}
