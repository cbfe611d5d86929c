using Xunit.Abstractions;

namespace OrleansKv.Faults.Machines;

/// <summary>A secured cluster of 1.0 is upgraded under systemd. The downtime is in the output.</summary>
/// <remarks>docs/upgrading.md, Restart the nodes; docs/installing.md, Upgrading the machines.</remarks>
[Collection(ExclusiveCollection.Name)]
public sealed class MachineUpgradeTests(ITestOutputHelper output)
{
    /// <summary>Packs the build of 1.0 like its deploy/archive.sh, which needs the .NET 10 SDK.</summary>
    private static readonly Block PackRelease = new("your own machine, in this repository", $"""
        release=obj/released/{ReleasedProgram.Release10}
        mkdir ~/orleanskv
        cp $release/deploy/systemd/orleanskv.service ~/orleanskv
        install -m 755 $release/deploy/systemd/kv ~/orleanskv
        cp -R $release/src/Silo/bin/Debug/net10.0 ~/orleanskv/node
        cp -R $release/src/Cli/bin/Debug/net10.0 ~/orleanskv/cli
        tar -C ~ -cf - orleanskv | gzip -1 >~/orleanskv.tar.gz
        """);

    [LongMachineFact]
    public async Task Keys_tokens_and_certificates_of_1_0_survive_the_upgrade()
    {
        await ReleasedProgram.BuildAsync(ReleasedProgram.Release10);
        var machines = new ThreeMachines { FirstStep = PackRelease };
        try
        {
            await machines.InitializeAsync();
            await UpgradeAsync(machines);
            Assert.Contains("feature level 6", await machines.Operator.RunAsync("./kv status --wait"));
            Assert.Equal("hello", await machines.Operator.RunAsync("./kv get greeting"));
            Assert.Contains("no differences", await machines.Operator.RunAsync("./kv verify"));
        }
        finally
        {
            var logs = await Task.WhenAll(machines.All.Select(machine => machine.LogAsync()));
            output.WriteLine(string.Join('\n', machines.Times.Concat(logs)));
            await machines.DisposeAsync();
        }
    }

    private async Task UpgradeAsync(ThreeMachines machines)
    {
        var setup = OperatorsPage.Of(ThreeMachines.Setup);
        await machines.FollowAsync("Building and copying the archive", [setup[0], setup[2]]);
        await using var client = new SteadyClient(
            machines, machines.FileOfOperator("prod/certs/ca.crt"), machines.FileOfOperator("web.token"));
        await client.ContinueAsync();
        client.ExpectsOutage = true;
        await machines.FollowAsync("Stopping all nodes", [new("kv1, kv2 and kv3", "systemctl stop orleanskv")]);
        await machines.FollowAsync("Upgrading the machines");
        await client.ContinueAsync();
        client.ExpectsOutage = false;
        await client.ContinueAsync();
        await client.StopAsync();
        output.WriteLine($"downtime: {client.LongestGap.TotalSeconds:0.0} s");
    }
}
