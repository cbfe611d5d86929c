using System.Text;

namespace OrleansKv.Client;

/// <summary>Options of a lock or of a candidate in an election.</summary>
public sealed record LockOptions
{
    internal const int ShortestSeconds = 2;
    internal const int LongestSeconds = 86_400;

    /// <summary>The maximum size of the holder's value. It is small because every renewal sends the value.</summary>
    private const int ValueBytes = 16 * 1024;

    /// <summary>
    /// The allowance for clock skew between nodes, by which a key may expire early (rules R46 to R49).
    /// </summary>
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long the store keeps the lock after the last renewal, and thus how long a crashed holder blocks others; 2 s
    /// to 1 day. Default 15 s. The holder considers the lock lost earlier, by 1 s plus a tenth of this time.
    /// </summary>
    public TimeSpan TimeToLive { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// A description of the holder that other clients can read, such as its address; at most 16 KiB of UTF-8. Default:
    /// "machine:process id".
    /// </summary>
    public string Value { get; init; } = $"{Environment.MachineName}:{Environment.ProcessId}";

    /// <summary>The clock of the holder. Only its timestamps and timers are used, never its time of day.</summary>
#pragma warning disable RS0030 // the default for a caller without a clock of its own
    public TimeProvider TimeProvider { get; init; } = TimeProvider.System;
#pragma warning restore RS0030

    /// <summary>The time that a holder has to stop its work after it lost the lock.</summary>
    internal TimeSpan WindDown => TimeToLive / 10;

    /// <summary>
    /// How long a holder may rely on the lock after a successful write, counted from when it was sent.
    /// </summary>
    internal TimeSpan Validity => TimeToLive - ClockTolerance - WindDown;

    /// <exception cref="ArgumentException">An option is not valid; the message says which.</exception>
    internal static LockOptions Checked(LockOptions? options)
    {
        options ??= new();
        if (options.TimeToLive.TotalSeconds is < ShortestSeconds or > LongestSeconds)
            throw new ArgumentException(
                "The time to live of a lock must be 2 seconds to 1 day: 1 second of it covers the difference between "
                + "the clocks of the nodes.", nameof(options));
        if (options.Value is null || Encoding.UTF8.GetByteCount(options.Value) > ValueBytes)
            throw new ArgumentException(
                $"The value of a lock must be text of at most {ValueBytes} bytes of UTF-8.", nameof(options));
        OrleansKv.Value.FromText(options.Value, nameof(options)); // rejects an unpaired surrogate
        return options.TimeProvider is null
            ? throw new ArgumentException("The TimeProvider of a lock must not be null.", nameof(options))
            : options;
    }
}
