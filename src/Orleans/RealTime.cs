namespace OrleansKv.Providers;

/// <summary>Keys expire and the store answers in real time, whichever clock the application has.</summary>
internal static class RealTime
{
#pragma warning disable RS0030 // as it says
    public static TimeProvider Clock => TimeProvider.System;
#pragma warning restore RS0030
}
