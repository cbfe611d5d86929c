using System.Globalization;
using System.Text;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Hosting;

/// <summary>
/// Keeps the last clock reading across restarts, in the data folder's file "last-time": one line with the three numbers
/// of a <see cref="SavedReading"/>. It is not part of the store, and may be deleted.
/// </summary>
/// <remarks>
/// The line has a fixed length and is overwritten in place, so it can be written on a full disk, and a crash leaves the
/// old line or the new one. It is not synced: an older reading only makes the node more careful.
/// </remarks>
internal sealed class ClockFile(string dataFolder) : IClockMemory
{
    private const int LineLength = 63;

    private readonly string _path = Path.Combine(dataFolder, "last-time");

    public SavedReading? Load()
    {
        try
        {
            var fields = File.ReadAllText(_path).Split(' ', 3, StringSplitOptions.TrimEntries);
            return Array.ConvertAll(fields, NumberIn) is [{ } time, { } uptime, var sinceStep]
                ? new(time, uptime, sinceStep)
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    public Task SaveAsync(SavedReading reading) => Task.Run(() => Save(reading));

    private static long? NumberIn(string field) =>
        long.TryParse(field, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private void Save(SavedReading reading)
    {
        var line = string.Create(CultureInfo.InvariantCulture, $"{reading.Time} {reading.Uptime} {reading.SinceStep}");
        try
        {
            using var file = File.OpenHandle(_path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite);
            RandomAccess.Write(file, Encoding.ASCII.GetBytes(line.PadRight(LineLength) + '\n'), fileOffset: 0);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Ignored, because the store reports a disk that is full, broken or gone.
        }
    }
}
