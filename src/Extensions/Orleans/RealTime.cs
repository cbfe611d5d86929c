namespace OrleansKv.Providers;

/// <summary>
/// The system clock. Providers use it instead of the application's TimeProvider, because the store runs in real time.
/// </summary>
internal static class RealTime
{
#pragma warning disable RS0030 // as it says
    public static TimeProvider Clock => TimeProvider.System;
#pragma warning restore RS0030
}
