using System.Runtime.CompilerServices;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Lua;

/// <summary>
/// Enforces the limits on steps, memory and time that all scripts of one commit share. They must run on one thread,
/// whose allocations are measured.
/// </summary>
/// <remarks>It stops a script with a <see cref="CommandException"/>, which no pcall catches.</remarks>
internal sealed class ScriptBudget(ScriptLimits limits, TimeProvider time)
{
    /// <summary>
    /// The most steps between two checks of the limits. Every recursion takes a step, and this many levels fit into the
    /// stack space that the runtime guarantees after a check.
    /// </summary>
    private const int LongestStride = 32;

    /// <summary>How much the heap of the process may grow during a script, as a multiple of the limit.</summary>
    private const int MostGrowth = 3;

    private readonly long _began = time.GetTimestamp();
    private readonly long _heapBytes = limits == ScriptLimits.Quick ? 0 : GC.GetTotalMemory(false);
    private long _steps;
    private long _nextCheck;

    /// <summary>
    /// The thread's allocated bytes that do not count: those from before the start, and those found to be garbage.
    /// </summary>
    private long _excused = GC.GetAllocatedBytesForCurrentThread();

    /// <summary>
    /// The bytes in use outside the script's Lua values: earlier replies, and the arguments of commands.
    /// </summary>
    private long _outside;

    /// <summary>The bytes of reachable Lua values at the last count.</summary>
    private long _reachable;

    /// <summary>
    /// Supplies the running script's roots for measuring reachable memory. Null between scripts and under
    /// <see cref="ScriptLimits.Quick"/>; garbage then counts as used.
    /// </summary>
    private Action<LuaCensus>? _roots;

    private long Bytes => GC.GetAllocatedBytesForCurrentThread() - _excused;

    /// <summary>
    /// Starts memory accounting for a script. Under <see cref="ScriptLimits.Full"/>, Lua values count only while
    /// reachable from these roots.
    /// </summary>
    public void Begin(Action<LuaCensus> roots) =>
        (_outside, _reachable, _roots) = (Bytes, 0, limits == ScriptLimits.Quick ? null : roots);

    /// <summary>
    /// Ends memory accounting for a script. Under <see cref="ScriptLimits.Full"/>, its result is the only Lua value
    /// that still counts.
    /// </summary>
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

    /// <summary>
    /// Charges one step before a string is built and, if it is large, checks that it fits the memory limit.
    /// </summary>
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
        // Check the real heap too. The count misses uncommitted keys, and values that calls in progress hold, such as
        // the left operands in a deep recursion.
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

/// <summary>The limits on a script's work, memory and running time.</summary>
/// <param name="Steps">The most steps: operators, calls and blocks, or equivalent work in the libraries.</param>
/// <param name="Bytes">The most memory in use. Under the quick limits, garbage counts too.</param>
internal sealed record ScriptLimits(long Steps, long Bytes, TimeSpan Time)
{
    /// <summary>
    /// The limits of a script's first attempt. They are low enough for any number of scripts to run concurrently.
    /// </summary>
    public static readonly ScriptLimits Quick = new(200_000, 8 << 20, TimeSpan.FromMilliseconds(50));

    /// <summary>
    /// The limits under which a script is restarted if it exceeds the quick ones. A node runs one such script at a
    /// time.
    /// </summary>
    /// <remarks>The time is below one second, after which others may abort a transaction that holds locks.</remarks>
    public static readonly ScriptLimits Full = new(20_000_000, 64 << 20, TimeSpan.FromMilliseconds(800));
}
