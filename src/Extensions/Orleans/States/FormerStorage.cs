using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Storage;

namespace OrleansKv.Providers.States;

/// <summary>The grain storage that an application is migrating from. It is only read.</summary>
/// <remarks>
/// A migrated state is not deleted there: two stores cannot change atomically, and the former one may be down. Instead,
/// a separate marker key records the migration. It remains even if the state is cleared or expires, or a silo runs
/// without the FormerStorage option.
/// </remarks>
internal sealed class FormerStorage(string name, IGrainStorage storage, FormerStarts starts, Meter? meter)
{
    private readonly Counter<long>? _reads = meter?.CreateCounter<long>(
        "orleanskv.storage.former.reads", "{read}", "Reads of a former grain storage, by their outcome.");

    /// <param name="name">The value of the FormerStorage option.</param>
    /// <returns>Null if the option is not set.</returns>
    /// <exception cref="OrleansConfigurationException">The name is not valid.</exception>
    public static FormerStorage? Named(string? name, IServiceProvider services)
    {
        if (string.IsNullOrEmpty(name)) return null;
        if (!string.IsNullOrEmpty(services.GetOptionsByName<OrleansKvStorageOptions>(name).FormerStorage))
            throw Invalid("an OrleansKv storage that has a FormerStorage itself");
        var storage = services.GetKeyedService<IGrainStorage>(name) ?? throw Invalid("no grain storage of this silo");
        var starts = services.GetRequiredService<FormerStarts>();
        starts.Add(name, storage);
        return new(name, storage, starts, services.GetService<IMeterFactory>()?.Create("OrleansKv.Orleans"));

        OrleansConfigurationException Invalid(string what) => new(
            $"The option FormerStorage is '{name}', which names {what}. Register the former provider under a name of "
            + "its own, as in AddRedisGrainStorage(\"former\", ...), and set the option to that name.");
    }

    /// <returns>Whether the former storage has the state.</returns>
    /// <exception cref="OrleansException">
    /// The former storage failed. Its exception is not attached, because Orleans may be unable to serialize it.
    /// </exception>
    public async Task<bool> ReadAsync<T>(string stateName, GrainId grain, IGrainState<T> state, CancellationToken stop)
    {
        try
        {
            // A provider that has not started might take every state for absent.
            if (starts.FailureOf(name) is { } failure) throw new OrleansException(failure.Message);
            var reading = storage is KeyValueGrainStorage ours
                ? ours.ReadAsync(stateName, grain, state, settles: false, stop)
                : storage.ReadStateAsync(stateName, grain, state, stop);
            await reading.WaitAsync(stop);
        }
        catch (Exception e) when (!(e is OperationCanceledException && stop.IsCancellationRequested))
        {
            Count("failed");
            throw new OrleansException(
                $"The former grain storage '{name}' failed to read the state '{stateName}' of grain {grain}. "
                + $"{e.GetType().Name}: {e.Message}");
        }
        Count(state.RecordExists ? "found" : "absent");
        return state.RecordExists;
    }

    private void Count(string outcome) =>
        _reads?.Add(1, new("orleanskv.storage", name), new("orleanskv.outcome", outcome));
}
