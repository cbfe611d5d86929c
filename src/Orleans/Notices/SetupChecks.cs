using Microsoft.Extensions.Logging;

namespace OrleansKv.Providers.Notices;

/// <summary>Finds providers that have replaced those of OrleansKv, such as leftovers from development.</summary>
internal sealed class SetupChecks(
    IEnumerable<ProviderRole> roles, SiloWarnings warnings, IServiceProvider services, ILogger<SetupChecks> logger)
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
            foreach (var role in roles.Reverse().DistinctBy(role => role.Name)) Check(role);
            return Task.CompletedTask;
        });

    private void Check(ProviderRole role)
    {
        if (role.Resolve(services)?.GetType() is not { } winner) return;
        // The test clusters of Orleans bring their own membership table.
        if (winner.Assembly.GetName().Name is "OrleansKv.Orleans" or "OrleansKv.Orleans.Streaming"
            or "Orleans.TestingHost") return;
        var problem = $"The {role.Name} is {winner.Name.Split('`')[0]}, not OrleansKv.";
        if (ForDevelopment.TryGetValue(winner.Name, out var calls))
            warnings.Raise(
                role.Name, $"{problem} {role.Harm}",
                $"Unless that is intended, remove its call of {calls}, or its section in the configuration.");
        // Only log this case: another database loses no data, and overriding a provider is the only way to opt out of
        // one that UseOrleansKv adds.
        else if (role.IsChosen)
            logger.Warned(problem, "Both were registered, and the later one is used: remove the unwanted one.");
    }
}
