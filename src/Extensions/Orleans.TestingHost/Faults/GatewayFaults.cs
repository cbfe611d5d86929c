using OrleansKv.Grains;

namespace OrleansKv.TestingHost.Faults;

/// <summary>Passes the writes that arrive at a node's gateway through the <see cref="WriteFaults"/>.</summary>
internal sealed class GatewayFaults(WriteFaults faults) : IIncomingGrainCallFilter, ISharedChangeFilter
{
    public async Task Invoke(IIncomingGrainCallContext context)
    {
        if (Find(context) is not { Keys.Length: > 0 } write)
        {
            await context.Invoke();
            return;
        }
        ThrowIfFaulted(await faults.RunAsync(write, () => ServeAsync(context, write)));
    }

    public async Task<KeyWrite> InvokeAsync(string key, KeyChange change, Func<Task<KeyWrite>> serve)
    {
        KeyWrite? result = null;
        ThrowIfFaulted(await faults.RunAsync(WriteOf(key, change), async () =>
        {
            result = await serve();
            string[] changed = result.Kind == WriteKind.Committed ? [key] : [];
            return new(changed, changed);
        }));
        return result!;
    }

    private static void ThrowIfFaulted(Delivery delivery)
    {
        // The client gets the exception that it would get without an answer, only sooner.
        if (delivery == Delivery.Nothing) throw new TimeoutException("The test has dropped the answer.");
        if (delivery == Delivery.Refusal) throw new ArgumentException(WriteFaults.RefusalText);
    }

    /// <returns>The write that a grain call carries; null if the call is not a write.</returns>
    private static IncomingWrite? Find(IIncomingGrainCallContext call) => (Argument(call, 0), Argument(call, 1)) switch
    {
        (string key, KeyChange change) => WriteOf(key, change),
        (KeyChange change, _) => WriteOf($"{call.TargetId.Key}", change),
        (TransactionCall given, _) =>
            new(KeysOf(given.Then.Concat(given.Else)), given.IdempotencyKey, IsRetry: given.Age > TimeSpan.Zero),
        (ClaimCall claim, _) => new([claim.Queue], claim.IdempotencyKey, claim.MayBeRetry) { IsClaim = true },

        // Each call has its own idempotency key, so an attempt with a known one is a retry.
        (JobAction, string key) => new([JobKey.QueueOf(key) ?? key], (string?)Argument(call, 3), IsRetry: true),
        _ => null,
    };

    private static IncomingWrite WriteOf(string key, KeyChange change) =>
        new([key], $"{change.IdHigh}-{change.IdLow}", IsRetry: change.Age > 0, change.Value);

    private static async Task<ServedWrite> ServeAsync(IIncomingGrainCallContext call, IncomingWrite write)
    {
        var transaction = Argument(call, 0) as TransactionCall;
        await call.Invoke();
        var changed = (call.Response is { Exception: null } answer ? answer.Result : null) switch
        {
            KeyWrite { Kind: WriteKind.Committed } or JobsReply { Jobs: [_] } => write.Keys,
            TransactionReply { Outcome.Kind: WriteKind.Committed } reply =>
                KeysOf(reply.Succeeded ? transaction!.Then : transaction!.Else),
            _ => [],
        };
        return new(changed, changed);
    }

    private static object? Argument(IIncomingGrainCallContext call, int index) =>
        index < call.Request.GetArgumentCount() ? call.Request.GetArgument(index) : null;

    private static string[] KeysOf(IEnumerable<TransactionStep> steps) =>
    [
        .. steps.Where(step => step.Change is not null)
            .Select(step => step.Queue == QueueStep.Ack ? JobKey.QueueOf(step.Key) ?? step.Key : step.Key),
    ];
}
