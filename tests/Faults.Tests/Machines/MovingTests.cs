using Xunit.Abstractions;

namespace OrleansKv.Faults.Machines;

/// <remarks>docs/installing.md, Moving to another machine.</remarks>
public sealed class MovingTests(ITestOutputHelper output)
{
    [LongMachineFact]
    public async Task Clients_see_no_error_while_a_node_moves_to_another_machine()
    {
        var machines = new ThreeMachines();
        try
        {
            await machines.InitializeAsync();
            await using var client = new SteadyClient(
                machines, machines.FileOfOperator("prod/certs/ca.crt"), machines.FileOfOperator("web.token"));
            await client.ContinueAsync();
            await machines.AddSpareAsync("kv4");
            await machines.FollowAsync("Moving to another machine");
            await client.ContinueAsync();
            await client.StopAsync();
            await machines.Operator.RunAsync("./kv status --wait");
            await machines["kv1"].RunAsync("systemctl stop orleanskv");
            Assert.Equal("hello", await machines.Operator.RunAsync("./kv get greeting --server kv4"));
        }
        finally
        {
            var logs = await Task.WhenAll(machines.All.Select(machine => machine.LogAsync()));
            output.WriteLine(string.Join('\n', machines.Times.Concat(logs)));
            await machines.DisposeAsync();
        }
    }
}
