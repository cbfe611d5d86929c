using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Queues;

/// <summary>Runs the single steps on a queue, and prints their results.</summary>
internal sealed class QueueOperations(Terminal terminal, IKeyValueClient client, bool json)
{
    /// <summary>Prints a line with the receipt, and then the value, as 'kv take' does with the key.</summary>
    public async Task ClaimAsync(string queue, ClaimOptions options, CancellationToken cancellation)
    {
        var job = await client.ClaimAsync(queue, options, cancellation)
            ?? throw new CliException(ExitCode.NotFound, "No job is due.");
        if (json)
        {
            Print.Json(terminal.Out, w =>
            {
                w.WriteString("key", job.Key);
                ValueJson.Write(w, job.Value);
                w.WriteNumber("attempt", job.Attempt);
                w.WriteString("receipt", job.Receipt);
                w.WriteString("leaseEnd", TimeArguments.Text(job.LeaseEnd));
            });
            return;
        }
        terminal.Out.WriteLine(job.Receipt);
        ValueOutput.Write(terminal, job.Value.Bytes, job.Value.ContentType);
    }

    public async Task AckAsync(string receipt, CancellationToken cancellation) =>
        Report("acknowledged", await client.AckAsync(receipt, cancellation));

    public async Task NackAsync(string receipt, TimeSpan delay, CancellationToken cancellation) =>
        Report("released", await client.NackAsync(receipt, delay, cancellation));

    public async Task ExtendAsync(string receipt, TimeSpan lease, CancellationToken cancellation) =>
        Report("extended", await client.ExtendAsync(receipt, lease, cancellation));

    public async Task ShowStatusAsync(string queue, CancellationToken cancellation)
    {
        var status = await client.GetQueueStatusAsync(queue, cancellation);
        var age = status.OldestDueAge?.TotalSeconds;
        (string Name, long Count)[] counts =
        [
            ("depth", status.Depth), ("due", status.Due), ("delayed", status.Delayed), ("claimed", status.Claimed),
            ("dead", status.Dead),
        ];
        if (json)
        {
            Print.Json(terminal.Out, w =>
            {
                foreach (var (name, count) in counts) w.WriteNumber(name, count);
                if (age is { } seconds) w.WriteNumber("oldestDueAge", seconds);
                else w.WriteNull("oldestDueAge");
            });
            return;
        }
        var oldest = age is { } due ? $"{Seconds.Text(Math.Round(due, 1))} s" : "-";
        TextTable.Write(terminal.Out,
        [
            [.. counts.Select(each => each.Name.ToUpperInvariant()), "OLDEST DUE"],
            [.. counts.Select(each => $"{each.Count}"), oldest],
        ]);
    }

    /// <summary>Prints a line for each dead letter as it arrives, because there may be any number of them.</summary>
    public async Task ListDeadAsync(string queue, CancellationToken cancellation)
    {
        await foreach (var letter in client.ListDeadLettersAsync(queue, cancellation))
        {
            var died = TimeArguments.Text(letter.DiedAt);
            if (json) Print.Json(terminal.Out, w =>
            {
                w.WriteString("id", letter.Id);
                w.WriteString("key", letter.Key);
                ValueJson.Write(w, letter.Value);
                w.WriteNumber("attempts", letter.Attempts);
                w.WriteString("diedAt", died);
            });
            else terminal.Out.WriteLine(
                $"{Print.Visible(letter.Id)}  {died}  {Print.Count(letter.Attempts, "attempt")}  "
                + BinaryMark.Value(terminal, letter.Key, letter.Value));
        }
    }

    /// <param name="id">Null for all dead letters.</param>
    public Task RetryDeadAsync(string queue, string? id, CancellationToken cancellation) => ChangeDeadAsync(
        queue, id, "retried", each => client.RetryDeadLetterAsync(queue, each, cancellation), cancellation);

    /// <param name="id">Null for all dead letters.</param>
    public Task DeleteDeadAsync(string queue, string? id, CancellationToken cancellation) => ChangeDeadAsync(
        queue, id, "deleted", each => client.DeleteDeadLetterAsync(queue, each, cancellation), cancellation);

    private async Task ChangeDeadAsync(
        string queue, string? id, string done, Func<string, Task<bool>> change, CancellationToken cancellation)
    {
        // List all ids first: a retried job may die again while the listing runs, which would then never end.
        var ids = id is null
            ? await client.ListDeadLettersAsync(queue, cancellation).Select(letter => letter.Id)
                .ToListAsync(cancellation)
            : [id];
        var count = 0;
        await Parallel.ForEachAsync(
            ids,
            new ParallelOptions { MaxDegreeOfParallelism = BatchSchedule.Concurrent, CancellationToken = cancellation },
            async (each, _) =>
            {
                if (await change(each)) Interlocked.Increment(ref count);
            });
        if (id is not null && count == 0)
            throw new CliException(ExitCode.NotFound, $"No such dead letter: {Print.Visible(id)}");
        if (json) Print.Json(terminal.Out, w => w.WriteNumber(done, count));
        else terminal.Out.WriteLine($"{Print.Count(count, "dead letter")} {done}");
    }

    private void Report(string done, bool isAccepted)
    {
        if (!isAccepted)
            throw new CliException(
                ExitCode.ConditionFailed,
                "The receipt is stale: its job has been claimed again, released or finished. Nothing was changed.");
        if (json) Print.Json(terminal.Out, w => w.WriteBoolean(done, true));
        else terminal.Out.WriteLine(done);
    }
}
