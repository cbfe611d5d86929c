namespace OrleansKv.Providers;

/// <summary>A grain of a provider that stores nothing, so a stop cannot lose its state.</summary>
internal interface IStatelessGrain;
