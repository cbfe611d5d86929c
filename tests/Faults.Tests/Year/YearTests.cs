namespace OrleansKv.Faults.Year;

/// <remarks>docs/internals/faults.md, A year in an hour.</remarks>
public sealed class YearTests
{
    [UnixFact, Tier(2)]
    public async Task Keys_that_come_and_go_under_faults_leave_nothing_behind()
    {
        await using var run = new YearRun("year-short", YearPlan.Short);
        await run.RunAsync(Settings.Seed);
    }

    [LongFact, Trait("Part", "year")]
    public async Task An_old_and_busy_cluster_keeps_the_promises_of_a_new_one()
    {
        await using var run = new YearRun("year", YearPlan.Lasting(TimeSpan.FromMinutes(Settings.YearMinutes)));
        await run.RunAsync(Settings.Seed);
    }
}
