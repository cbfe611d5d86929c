using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// Runs the commands of a MULTI that is too large for a transaction as a pipeline: in order, and each one atomic.
/// Libraries wrap bulk writes in MULTI without saying so, and some swallow its error. One that has watched keys relies
/// on atomicity, and never gets here.
/// </summary>
internal sealed class SplitTransaction(RedisCall exec)
{
    private readonly List<RedisCall> _calls = exec.Queued!.Calls;
    private readonly List<RespReply> _replies = [];

    /// <summary>
    /// The error of the first command that was not carried out, or may not have been. No later one starts.
    /// </summary>
    private CommandException? _failure;

    private bool _mayHaveChanged;

    /// <summary>The bytes reserved for large replies of the commands that run now.</summary>
    private long _reserved;

    private OrderedCommands Ordered => field ??= new(call => call.RunAsync(), End);

    public async ValueTask<RespReply> RunAsync()
    {
        exec.Node.Refused.NoteSplit("MULTI", exec.Session);
        foreach (var call in _calls)
        {
            call.Memory = new Share(this);
            Ordered.Add(call);
        }
        try
        {
            await Ordered.StartAsync();
        }
        finally
        {
            Return(_reserved);
            foreach (var call in _calls) call.Memory = null;
        }
        if (_failure is null) return RespReply.Array(_replies);
        throw _mayHaveChanged
            ? CommandException.Unknown(
                $"The transaction was too large to be atomic. The first {_replies.Count} of its {_calls.Count} commands"
                + $" were carried out, and some later ones may have been. {CommandException.SettleAdvice}"
                + $" The next failed with: {_failure.Message}")
            : _failure;
    }

    private void End(RedisCall call, RespReply reply)
    {
        Return(((Share)call.Memory!).Bytes);
        _mayHaveChanged |= call.Writes && reply.ErrorKind is ErrorKind.Final or ErrorKind.Unknown;
        if (_failure is not null) return;
        try
        {
            if (reply.ErrorKind != ErrorKind.Final) throw CommandException.Of(reply);
            _replies.Add(exec.Hold(reply, "send fewer commands in one MULTI"));
        }
        catch (CommandException e)
        {
            _failure = e;
            Ordered.Stop();
        }
    }

    private bool TryReserve(long bytes)
    {
        if ((_reserved > 0 && _reserved + bytes > exec.Node.Limits.MaxBatchAnswerBytes)
            || !exec.Node.Admission.TryTake(bytes))
            return false;
        _reserved += bytes;
        return true;
    }

    private void Return(long bytes)
    {
        exec.Node.Admission.Return(bytes);
        _reserved -= bytes;
    }

    private sealed class Share(SplitTransaction whole) : IReplyMemory
    {
        public long Bytes { get; private set; }

        public bool TryReserve(long bytes)
        {
            if (bytes > Bytes && !whole.TryReserve(bytes - Bytes)) return false;
            Bytes = Math.Max(Bytes, bytes);
            return true;
        }
    }
}
