using System.Text.Json;

namespace OrleansKv.Cli.Store;

/// <summary>
/// Guards against losing a value that a command deletes and then prints. Between those steps, kv has the only copy.
/// </summary>
/// <remarks>A value that cannot be printed is not put back: after "| head -1", a job would be taken twice.</remarks>
internal sealed class Removal(CommandContext context)
{
    /// <summary>How long an interrupt waits for the answer to a delete that is under way.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    public async Task<KvReply> SendAsync(Func<CancellationToken, Task<KvReply>> delete, CancellationToken cancellation)
    {
        var never = Timeout.InfiniteTimeSpan;
        using var late = new CancellationTokenSource();
        await using var timer = context.Terminal.Time.CreateTimer(_ => late.Cancel(), null, never, never);
        await using var interrupt = cancellation.Register(() => timer.Change(Grace, never));
        return await delete(late.Token);
    }

    /// <summary>
    /// Prints a deleted value with <paramref name="print"/>. If that fails, writes the entry to standard error so that
    /// it is not lost.
    /// </summary>
    /// <param name="isCertain">False if the delete may not have taken effect.</param>
    public void Show(string key, Value value, Action print, bool isCertain = true)
    {
        var isShown = false;
        try
        {
            print();
            isShown = !context.Terminal.IsOutputClosed;
        }
        finally
        {
            var was = isCertain ? "was" : "may have been";
            if (!isShown) Rescue(key, value, $"'{key}' {was} deleted, but could not be printed.");
        }
    }

    private void Rescue(string key, Value value, string what)
    {
        var error = context.Terminal.Error;
        if (!context.Json)
        {
            Print.Warning(context.Terminal, $"{what} To store it again, give this line to 'kv import -':", json: false);
            Print.Json(error, WriteEntry);
            return;
        }
        Print.Json(error, json =>
        {
            json.WriteString("warning", $"{what} To store it again, give the entry to 'kv import -'.");
            json.WriteStartObject("entry");
            WriteEntry(json);
            json.WriteEndObject();
        });

        void WriteEntry(Utf8JsonWriter json)
        {
            json.WriteString("key", key);
            ValueJson.Write(json, value);
        }
    }
}
