using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Scripting;

/// <summary>What the scripts of one command, transaction or run may use together. They run on one thread.</summary>
internal sealed class ScriptBudget(ScriptLimits limits, TimeProvider time)
{
    private readonly long _began = time.GetTimestamp();
    private readonly long _allocated = GC.GetAllocatedBytesForCurrentThread();
    private long _steps;

    /// <summary>Why the script must end. No pcall can catch it, and nothing that the script did is stored.</summary>
    public CommandException? Stop { get; set; }

    /// <summary>Also checks the time and the memory.</summary>
    /// <param name="bytes">That are about to be allocated.</param>
    public void Spend(long steps, long bytes = 0)
    {
        if (Stop is not null) throw End(Stop);
        if ((_steps += steps) > limits.Steps) throw Exceeded($"took more than {limits.Steps:N0} steps");
        if (GC.GetAllocatedBytesForCurrentThread() - _allocated + bytes > limits.Bytes)
            throw Exceeded($"allocated more than {limits.Bytes >> 20} MiB");
        if (time.GetElapsedTime(_began) > limits.Time)
            throw Exceeded($"ran for more than {limits.Time.TotalMilliseconds} ms");
    }

    /// <summary>Before a string of this length is built.</summary>
    public void Reserve(long characters) => Spend(1, characters * sizeof(char));

    /// <returns>To be thrown: the interpreter lets only this exception through.</returns>
    public Exception End(CommandException why) => new OperationCanceledException((Stop ??= why).Message);

    public Exception Exceeded(string what) => End(limits == ScriptLimits.Quick
        ? new("TRYAGAIN The command was not carried out. Other long scripts are running.", ErrorKind.NeedsTime)
        : CommandException.BeyondLimits(
            "EVAL", $"the script {what}, so it was stopped and changed nothing: do less in one script"));
}

/// <param name="Steps">Instructions of the interpreter, and as much work in the libraries.</param>
/// <param name="Bytes">Allocated, including what has become garbage.</param>
internal sealed record ScriptLimits(long Steps, long Bytes, TimeSpan Time)
{
    /// <summary>Any number of scripts may use this much at a time: it delays other work by milliseconds.</summary>
    public static readonly ScriptLimits Quick = new(200_000, 8 << 20, TimeSpan.FromMilliseconds(50));

    /// <summary>A script that needs more begins again with this, one at a time on a node.</summary>
    /// <remarks>Others abort a transaction that holds its locks for a second.</remarks>
    public static readonly ScriptLimits Full = new(20_000_000, 64 << 20, TimeSpan.FromMilliseconds(800));
}
