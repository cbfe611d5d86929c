namespace OrleansKv.Processes;

/// <summary>The order that systemd derives from the supplied unit. Nothing is started.</summary>
public sealed class SystemdUnitTests
{
    [ProgramFact("systemd-analyze")]
    public async Task A_target_that_wants_the_node_does_not_wait_for_its_majority()
    {
        using var folder = new TempFolder();
        File.Copy(Path.Combine(Repository.Root, "deploy/systemd/orleanskv.service"), folder["orleanskv.service"]);
        await File.WriteAllTextAsync(folder["usual.service"], "[Service]\nExecStart=/bin/true\n");
        await File.WriteAllTextAsync(folder["booted.target"], "[Unit]\nWants=orleanskv.service usual.service\n");
        var run = await ProgramRun.EndAsync(new("systemd-analyze", ["verify", "--man=no", folder["booted.target"]])
        {
            Environment = { ["SYSTEMD_LOG_LEVEL"] = "debug" }, // prints the dependencies
        });
        Assert.Contains("After: usual.service", run.Output);
        Assert.DoesNotContain("After: orleanskv.service", run.Output);
    }
}
