using System.IO.Pipelines;
using PipeResult = System.IO.Pipelines.ReadResult;

namespace OrleansKv.Client;

/// <summary>
/// A connection that reports whenever bytes have arrived. Orleans does not say which gateway has answered a call.
/// </summary>
internal sealed class ObservedPipe(IDuplexPipe inner, Action received) : PipeReader, IDuplexPipe
{
    private readonly PipeReader _input = inner.Input;

    public PipeReader Input => this;

    public PipeWriter Output { get; } = inner.Output;

    public override ValueTask<PipeResult> ReadAsync(CancellationToken cancellationToken = default) =>
        _input.ReadAsync(cancellationToken);

    public override bool TryRead(out PipeResult result) => _input.TryRead(out result);

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        _input.AdvanceTo(consumed, examined);
        received();
    }

    public override void CancelPendingRead() => _input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => _input.Complete(exception);
}
