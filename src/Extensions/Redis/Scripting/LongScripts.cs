using System.Threading.Channels;
using OrleansKv.Redis.Lua;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Scripting;

/// <summary>
/// Runs expensive scripts one at a time, each followed by a pause as long as it took. Together they thus use at most
/// half a processor, and the memory of one script.
/// </summary>
internal sealed class LongScripts(TimeProvider time)
{
    private readonly Channel<bool> _turn = Channel.CreateBounded<bool>(1);

    /// <returns>The reply; null if the script timed out waiting for its turn.</returns>
    public async Task<RespReply?> RunAsync(Func<ValueTask<RespReply>> run)
    {
        using var late = new CancellationTokenSource(EngineLimits.EditTimeout, time);
        try
        {
            await _turn.Writer.WriteAsync(true, late.Token);
        }
        catch (OperationCanceledException)
        {
            return null;
        }
        var began = time.GetTimestamp();
        try
        {
            return await run();
        }
        finally
        {
            _ = PauseAsync(time.GetElapsedTime(began));
        }
    }

    private async Task PauseAsync(TimeSpan took)
    {
        await Task.Delay(took < ScriptLimits.Full.Time ? took : ScriptLimits.Full.Time, time);
        _turn.Reader.TryRead(out _);
    }
}
