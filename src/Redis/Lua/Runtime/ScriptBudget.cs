using System.Runtime.CompilerServices;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Lua;

/// <summary>What the scripts of one command, transaction or run may use together. They run on one thread.</summary>
/// <remarks>It stops a script with a <see cref="CommandException"/>, which no pcall catches.</remarks>
internal sealed class ScriptBudget(ScriptLimits limits, TimeProvider time)
{
    /// <summary>
    /// Steps between two checks. Every recursion takes a step, and so many levels fit into the stack that the runtime
    /// guarantees after a check.
    /// </summary>
    private const int LongestStride = 32;

    private readonly long _began = time.GetTimestamp();
    private readonly long _allocated = GC.GetAllocatedBytesForCurrentThread();
    private long _steps;
    private long _nextCheck;

    public void Spend(long steps = 1)
    {
        if ((_steps += steps) >= _nextCheck) Check(0);
    }

    /// <summary>Takes a step, before a string of this length is built.</summary>
    public void Reserve(long characters)
    {
        if (++_steps >= _nextCheck || characters > EngineLimits.SmallValue) Check(characters * sizeof(char));
    }

    public CommandException TooDeep() => Exceeded("nested its calls too deeply");

    private void Check(long wanted)
    {
        var bytes = GC.GetAllocatedBytesForCurrentThread() - _allocated + wanted;
        if (_steps > limits.Steps) throw Exceeded($"took more than {limits.Steps:N0} steps");
        if (bytes > limits.Bytes) throw Exceeded($"allocated more than {limits.Bytes >> 20} MiB");
        if (time.GetElapsedTime(_began) > limits.Time)
            throw Exceeded($"ran for more than {limits.Time.TotalMilliseconds} ms");
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack()) throw TooDeep();
        // One step may scan or copy all that the script has allocated, so a large script is checked more often.
        _nextCheck = _steps + long.Min(limits.Bytes / (bytes + 1), LongestStride);
    }

    private CommandException Exceeded(string what) => limits == ScriptLimits.Quick
        ? new("TRYAGAIN The command was not carried out. Other long scripts are running.", ErrorKind.NeedsTime)
        : CommandException.BeyondLimits(
            "EVAL", $"the script {what}, so it was stopped and changed nothing: do less in one script");
}

/// <param name="Steps">Operators, calls and blocks, and as much work in the libraries.</param>
/// <param name="Bytes">Allocated, including what has become garbage.</param>
internal sealed record ScriptLimits(long Steps, long Bytes, TimeSpan Time)
{
    /// <summary>Any number of scripts may use this much at a time: it delays other work by milliseconds.</summary>
    public static readonly ScriptLimits Quick = new(200_000, 8 << 20, TimeSpan.FromMilliseconds(50));

    /// <summary>A script that needs more begins again with this, one at a time on a node.</summary>
    /// <remarks>Others abort a transaction that holds its locks for a second.</remarks>
    public static readonly ScriptLimits Full = new(20_000_000, 64 << 20, TimeSpan.FromMilliseconds(800));
}
