using OrleansKv.Simulation.Mutants;
using OrleansKv.Simulation.Shells;
using Xunit.Abstractions;

namespace OrleansKv.Simulation;

/// <summary>
/// Clients that watch simulated hosts, and the controls of what they check (docs/internals/protocol.md, Watches).
/// </summary>
[Collection(HostControls.Name)]
public sealed class WatchTests(MutantBuild build, ITestOutputHelper output)
{
    private const string Theme = "watches";

    public static TheoryData<string> Names => [.. WatchMutants.All.Select(m => m.Name)];

    [ThemeFact(Theme)]
    public void Every_watcher_receives_the_last_revision_of_every_key_wherever_it_resumes()
    {
        var (first, count) = Seeds.Asked(usually: 4, inLongRuns: 1000);
        for (var seed = first; seed < first + count; seed++)
            if (RunUnchanged(typeof(WatchRun), seed) is { } broken)
                Assert.Fail($"{broken}\nrepeat: KV_THEME={Theme} ./test.sh --seed {seed}");
        Report.Line($"whole hosts with watchers from seed {first}: {count} seeds");
    }

    [Fact, Tier(2)]
    public void A_seed_with_watchers_repeats_bit_for_bit()
    {
        foreach (var seed in Enumerable.Range(3, TestKit.Effort.Of(usually: 1, inLongRuns: 4)))
            Assert.Null(RunUnchanged(typeof(RepeatedWatchRun), seed));
    }

    [Theory, Tier(2)]
    [MemberData(nameof(Names))]
    public void It_is_caught_when(string name) =>
        Control.Demand(WatchMutants.All.Single(m => m.Name == name), build, output);

    private string? RunUnchanged(Type check, int seed) =>
        build.RunUnchanged(new("unchanged", 1) { Check = check.FullName! }, seed);
}
