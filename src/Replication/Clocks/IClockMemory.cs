namespace OrleansKv.Replication.Clocks;

/// <summary>Keeps a recent reading of the store's time for the next start of this node (rule R149).</summary>
internal interface IClockMemory
{
    /// <returns>Null if none was saved, or it cannot be read.</returns>
    SavedReading? Load();

    /// <summary>Saves a reading. Never fails: the node also works with an older reading, or with none.</summary>
    Task SaveAsync(SavedReading reading);
}

/// <summary>What a process last knew of the store's time. All numbers are milliseconds.</summary>
/// <param name="Time">The lower bound of the store's time.</param>
/// <param name="Uptime">The monotonic clock of the machine at that time. Only a reboot resets it.</param>
/// <param name="SinceStep">The time from the last clock jump to this reading; null if none was seen.</param>
internal sealed record SavedReading(long Time, long Uptime, long? SinceStep);
