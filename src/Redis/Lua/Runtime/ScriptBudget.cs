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

    /// <summary>How much the heap of the process may grow during a script, as a multiple of the limit.</summary>
    private const int MostGrowth = 3;

    private readonly long _began = time.GetTimestamp();
    private readonly long _heapBytes = limits == ScriptLimits.Quick ? 0 : GC.GetTotalMemory(false);
    private long _steps;
    private long _nextCheck;

    /// <summary>What the thread had allocated at the beginning, and what was found to be garbage since.</summary>
    private long _excused = GC.GetAllocatedBytesForCurrentThread();

    /// <summary>Memory that no census finds: earlier replies, and the arguments of commands.</summary>
    private long _outside;

    /// <summary>What the last census found.</summary>
    private long _reachable;

    /// <summary>
    /// Adds the roots of the running script to a census. Null between scripts, and for a quick one: then garbage
    /// counts.
    /// </summary>
    private Action<LuaCensus>? _roots;

    private long Bytes => GC.GetAllocatedBytesForCurrentThread() - _excused;

    /// <summary>A script begins. Only what it can reach from these roots counts toward the full limit.</summary>
    public void Begin(Action<LuaCensus> roots) =>
        (_outside, _reachable, _roots) = (Bytes, 0, limits == ScriptLimits.Quick ? null : roots);

    /// <summary>A script has ended, and all its values except the result are garbage.</summary>
    public void End(LuaValue result)
    {
        if (_roots is not null) Recount(census => census.Add(result));
        _roots = null;
    }

    /// <summary>Counts memory that stays in use until the commit.</summary>
    public void Keep(long bytes) => _outside += bytes;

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
        if (_steps > limits.Steps) throw Exceeded($"took more than {limits.Steps:N0} steps");
        if (Bytes + wanted > limits.Bytes && !FitsWithoutGarbage(wanted))
            throw Exceeded($"allocated more than {limits.Bytes >> 20} MiB");
        if (time.GetElapsedTime(_began) > limits.Time)
            throw Exceeded($"ran for more than {limits.Time.TotalMilliseconds} ms");
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack()) throw TooDeep();
        // One step may scan or copy all that the script has allocated, so a large script is checked more often.
        _nextCheck = _steps + long.Min(limits.Bytes / (Bytes + wanted + 1), LongestStride);
    }

    private bool FitsWithoutGarbage(long wanted)
    {
        if (_roots is null) return false;
        // A script just below the limit must not be counted again at every step.
        if (Bytes + wanted < _outside + _reachable + (limits.Bytes / 8)) return _outside + _reachable <= limits.Bytes;
        Recount(_roots);
        if (_outside + _reachable + wanted > limits.Bytes) return false;
        // A census misses the drafts, and what calls in progress hold, such as the left operands of a deep recursion.
        if (HasGrown()) GC.Collect();
        return !HasGrown();

        bool HasGrown() => GC.GetTotalMemory(false) - _heapBytes > MostGrowth * limits.Bytes;
    }

    private void Recount(Action<LuaCensus> roots)
    {
        _reachable = LuaCensus.BytesOf(roots);
        _excused = GC.GetAllocatedBytesForCurrentThread() - _reachable - _outside;
    }

    private CommandException Exceeded(string what) => limits == ScriptLimits.Quick
        ? new("TRYAGAIN The command was not carried out. Other long scripts are running.", ErrorKind.NeedsTime)
        : CommandException.BeyondLimits(
            "EVAL", $"the script {what}, so it was stopped and changed nothing: do less in one script");
}

/// <param name="Steps">Operators, calls and blocks, and as much work in the libraries.</param>
/// <param name="Bytes">In use. For a quick script, garbage counts too.</param>
internal sealed record ScriptLimits(long Steps, long Bytes, TimeSpan Time)
{
    /// <summary>Any number of scripts may use this much at a time: it delays other work by milliseconds.</summary>
    public static readonly ScriptLimits Quick = new(200_000, 8 << 20, TimeSpan.FromMilliseconds(50));

    /// <summary>A script that needs more begins again with this, one at a time on a node.</summary>
    /// <remarks>Others abort a transaction that holds its locks for a second.</remarks>
    public static readonly ScriptLimits Full = new(20_000_000, 64 << 20, TimeSpan.FromMilliseconds(800));
}
