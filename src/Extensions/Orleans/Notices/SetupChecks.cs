using Microsoft.Extensions.Logging;

namespace OrleansKv.Providers.Notices;

/// <summary>
/// Fails the start of a silo in which an in-memory provider, such as a leftover from development, has replaced one of
/// OrleansKv. That silo would seem to work, and lose its data when it stops.
/// </summary>
internal sealed class SetupChecks(
    IEnumerable<ProviderRole> roles, IServiceProvider services, ILogger<SetupChecks> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>Orleans' providers that keep their data in memory, with the calls that add them.</summary>
    private static readonly Dictionary<string, string> ForDevelopment = new()
    {
        ["MemoryGrainStorage"] = "AddMemoryGrainStorage or AddMemoryGrainStorageAsDefault",
        ["MemoryGrainStorageWithLatency"] = "AddMemoryGrainStorage or AddMemoryGrainStorageAsDefault",
        ["InMemoryReminderTable"] = "UseInMemoryReminderService",
        ["SystemTargetBasedMembershipTable"] = "UseLocalhostClustering or UseDevelopmentClustering",
        ["MemoryAdapterFactory`1"] = "AddMemoryStreams",
    };

    /// <summary>Runs the checks in the first stage, since a silo with the wrong clustering may never join.</summary>
    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(SetupChecks), ServiceLifecycleStage.First, _ =>
        {
            string[] problems = [.. roles.Reverse().DistinctBy(role => role.Name).Select(ProblemOf).OfType<string>()];
            if (problems.Length > 0) throw new OrleansConfigurationException(string.Join('\n', problems));
            return Task.CompletedTask;
        });

    /// <returns>Why the silo must not start; null if the role's provider is durable.</returns>
    private string? ProblemOf(ProviderRole role)
    {
        if (role.Resolve(services)?.GetType() is not { } winner) return null;
        // The test clusters of Orleans bring their own membership table.
        if (winner.Assembly.GetName().Name is "OrleansKv.Orleans" or "OrleansKv.Orleans.Streaming"
            or "Orleans.TestingHost") return null;
        var problem = $"The {role.Name} is {winner.Name.Split('`')[0]}, not OrleansKv.";
        if (ForDevelopment.TryGetValue(winner.Name, out var calls))
            return $"{problem} {role.Harm} Remove its call of {calls}, or its section in the configuration."
                + (role == ProviderRole.Subscriptions ? " Then call AddOrleansKvGrainStorage(\"PubSubStore\")." : "");

        // Only log this case: another database loses no data, and overriding a provider is the only way to opt out of
        // one that UseOrleansKv adds.
        if (role.IsChosen)
            logger.Warned(problem, "Both were registered, and the later one is used: remove the unwanted one.");
        return null;
    }
}
