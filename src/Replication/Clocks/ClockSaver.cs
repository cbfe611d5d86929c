namespace OrleansKv.Replication.Clocks;

/// <summary>Saves a recent reading of the store's time for the next start of this node (rule R149).</summary>
internal sealed class ClockSaver(OperationClock clock, ClockSteps steps, IClockMemory memory)
{
    /// <summary>Milliseconds between saves. After a reboot, retries seem older by up to this much.</summary>
    private const int Pause = 2000;

    /// <summary>
    /// Milliseconds between attempts until the store's time is known. It is short because the node begins to serve at
    /// that point.
    /// </summary>
    private const int FirstPause = 500;

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            var reading = steps.ToSave();
            if (reading is not null) await memory.SaveAsync(reading);
            await clock.PauseAsync(reading is null ? FirstPause : Pause, stop);
        }
    }
}
