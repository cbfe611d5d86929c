namespace OrleansKv.Client;

/// <summary>
/// The clock of deadlines, pauses and the ages of retries. The network and the nodes run in real time, so an
/// application's own TimeProvider is not used for them: a fake one would never end a call.
/// </summary>
internal static class RealClock
{
#pragma warning disable RS0030 // as it says
    public static TimeProvider Time => TimeProvider.System;
#pragma warning restore RS0030
}
