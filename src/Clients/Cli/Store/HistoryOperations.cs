using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace OrleansKv.Cli.Store;

/// <summary>Shows, compares and purges the revisions of keys, and lists, sets and ends their policies.</summary>
internal sealed class HistoryOperations(CommandContext context, ServerChoice servers)
{
    private const int Red = 31, Green = 32;

    /// <summary>The most characters of a value that a history listing shows on a terminal.</summary>
    private const int Preview = 200;

    private static readonly JsonWriterOptions Indented =
        Print.Relaxed with { Indented = true, NewLine = "\n", MaxDepth = ValueJson.Depth };

    private readonly HistoryCalls _calls = new(context.Client, servers);

    public static CliException NoHistory(string key) =>
        new(ExitCode.NotFound, $"No such key, and no history of one: {key}");

    /// <exception cref="CliException">The history does not have the revision.</exception>
    public static KeyRevision Find(string key, KeyHistory history, long revision) => history.Find(revision)
        ?? throw new CliException(ExitCode.NotFound, Reverts.WhyMissing(key, history, revision));

    public async Task ShowAsync(string key, CancellationToken cancellation)
    {
        var history = await ReadAsync(key, cancellation);
        var width = $"{history.Revisions[0].Revision}".Length;
        foreach (var revision in history.Revisions)
        {
            if (context.Json) Print.Json(context.Out, json => WriteMembers(json, revision));
            else context.Out.WriteLine(Row(key, revision, width));
        }
        if (!context.Json && history.Cut != HistoryCut.None) context.Terminal.Error.WriteLine(history.Cut.Detail());

        void WriteMembers(Utf8JsonWriter json, KeyRevision revision)
        {
            json.WriteString("key", key);
            HistoryJson.Write(json, revision, withValue: true);
            if (revision.Revision == history.Revisions[^1].Revision) json.WriteString("cut", history.Cut.Name());
        }
    }

    public async Task CompareAsync(StoreCommand.Diff diff, CancellationToken cancellation)
    {
        var history = await ReadAsync(diff.Key, cancellation);
        var to = diff.To is { } named ? Find(diff.Key, history, named) : history.Revisions[0];
        var from = diff.From is { } first
            ? Find(diff.Key, history, first)
            : history.Revisions.ElementAtOrDefault(1) ?? throw new CliException(
                ExitCode.NotFound, $"'{diff.Key}' has only one revision. {history.Cut.Detail()}");
        var lines = LineDiff.Of(LinesOf(from.Value), LinesOf(to.Value));
        // Formatting hides a difference that is only in the white space of JSON.
        if (lines.Count == 0)
            lines = LineDiff.Of(LinesOf(from.Value, asStored: true), LinesOf(to.Value, asStored: true));
        if (context.Json)
        {
            Print.Json(context.Out, json =>
            {
                json.WriteString("key", diff.Key);
                json.WriteNumber("from", from.Revision);
                json.WriteNumber("to", to.Revision);
                json.WriteStartArray("lines");
                lines.ForEach(json.WriteStringValue);
                json.WriteEndArray();
            });
            return;
        }
        context.Out.WriteLine($"--- {Heading(from)}{Mark(from)}");
        context.Out.WriteLine($"+++ {Heading(to)}{Mark(to)}");
        foreach (var line in lines.Select(text => Print.Visible(text, lines: true)))
            context.Out.WriteLine(
                line[0] is '-' or '+' ? context.Terminal.Paint(line, line[0] == '-' ? Red : Green) : line);

        string Mark(KeyRevision revision) =>
            BinaryMark.For(context.Terminal, diff.Key, revision.Value, "in hexadecimal");
    }

    public async Task PurgeAsync(StoreCommand.Purge purge, CancellationToken cancellation)
    {
        if (!purge.IsPrefix) _ = KeyArgument.Existing(purge.Text);
        var report = await _calls.PurgeAsync(purge, cancellation);
        // Fail if the key is unknown, so that a typo does not make the user believe that a secret was purged.
        if (report.Keys == 0 && !purge.IsPrefix) await ReadAsync(purge.Text, cancellation);
        if (report.Keys == 0 && purge.IsPrefix) Prefix.RefuseUnmatchedPattern(purge.Text);
        if (context.Json) Print.Json(context.Out, report.WriteMembers);
        else if (purge.IsPrefix) context.Out.WriteLine($"purged the history of {Print.Count(report.Keys, "key")}");
        else context.Out.WriteLine(report.Keys > 0 ? "purged" : "there are no earlier revisions");
        report.Warn(context);
    }

    /// <summary>
    /// Purges an application's histories after it was cleared, since they still hold the deleted values.
    /// </summary>
    public async Task PurgeClearedAsync(CancellationToken cancellation)
    {
        try
        {
            if (await _calls.PoliciesAsync(cancellation) is [_, ..])
                (await _calls.PurgeAsync(new("", IsPrefix: true), cancellation)).Warn(context);
        }
        catch (CliException e)
        {
            // A token that may only write can clear an application, but not purge it.
            throw new CliException(
                e.Code == ExitCode.Usage ? ExitCode.ConditionFailed : e.Code,
                $"The keys were deleted, but their histories may still hold the values. {e.Message}");
        }
    }

    public async Task ListPoliciesAsync(CancellationToken cancellation)
    {
        var policies = await _calls.PoliciesAsync(cancellation);
        foreach (var policy in policies) Show(policy);
        if (policies.Count == 0 && !context.Json)
            context.Terminal.Error.WriteLine("There are no history policies: 'kv history keep' sets one.");
    }

    public async Task KeepAsync(StoreCommand.Keep keep, CancellationToken cancellation)
    {
        var policy = keep.Policy with { Application = context.Client.Access.Application };
        if (keep.Confirm is { } confirm && await LossAsync(policy, cancellation) is { } loss)
        {
            if (!context.Terminal.Interactive)
                throw CliException.Usage($"{loss} Without a terminal, confirm it with --yes.");
            if (!await confirm($"{loss} Continue?", cancellation)) throw CliException.Usage("Nothing was changed.");
        }
        await _calls.SetPolicyAsync(keep.Policy, cancellation);
        Show(policy);
    }

    public async Task EndPolicyAsync(string prefix, CancellationToken cancellation)
    {
        await _calls.EndPolicyAsync(prefix, cancellation);
        context.Out.WriteLine(context.Json ? """{"ended":true}""" : "ended");
    }

    private static string TimeOf(KeyRevision revision) => revision.Time is { } time ? TimeArguments.Text(time) : "-";

    private static string Heading(KeyRevision revision) => Print.Visible(
        $"revision {revision.Revision}  {TimeOf(revision)}  {revision.Value?.ContentType ?? revision.Kind.Name()}"
        + (revision.ExpiresAt is { } at ? $"  expires {TimeArguments.Text(at)}" : ""));

    /// <summary>
    /// Splits a value into lines for a diff. JSON gets a line for each member, and binary data a line for each 32
    /// bytes.
    /// </summary>
    private static string[] LinesOf(Value? value, bool asStored = false)
    {
        if (value is null) return [];
        if (!Utf8.IsValid(value.Bytes.Span))
            return [.. value.Bytes.ToArray().Chunk(32).Select(Convert.ToHexStringLower)];
        var formatted = !asStored && ValueJson.IsJson(value.ContentType) ? Format(value.Bytes) : null;
        return Encoding.UTF8.GetString(formatted ?? value.Bytes.Span).Split('\n');
    }

    /// <returns>Null if it is not JSON, or has a string that is not Unicode.</returns>
    private static byte[]? Format(ReadOnlyMemory<byte> json)
    {
        try
        {
            using var document = JsonDocument.Parse(json, ValueJson.Deep);
            using var formatted = new MemoryStream();
            using (var writer = new Utf8JsonWriter(formatted, Indented)) document.WriteTo(writer);
            return formatted.ToArray();
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or ArgumentException)
        {
            return null;
        }
    }

    private async Task<KeyHistory> ReadAsync(string key, CancellationToken cancellation) =>
        await _calls.ReadAsync(KeyArgument.Existing(key), cancellation) is { Revisions.Count: > 0 } history
            ? history
            : throw NoHistory(key);

    private string Row(string key, KeyRevision revision, int width)
    {
        var row = $"{$"{revision.Revision}".PadLeft(width)}  {TimeOf(revision),-24}  ";
        if (revision.Value is not { } value) return row + revision.Kind.Name();
        var text = Utf8.IsValid(value.Bytes.Span) ? Print.Value(value) : $"({Print.Count(value.Bytes.Length, "byte")})";
        if (context.Terminal.OutputIsTerminal && text.Length > Preview) text = $"{text[..Preview]}...";
        return $"{row}{revision.Kind.Name(),-6}  {text}{BinaryMark.For(context.Terminal, key, value, "as its length")}";
    }

    /// <returns>
    /// A warning if the new policy would delete revisions that the current one keeps; otherwise null.
    /// </returns>
    private async Task<string?> LossAsync(HistoryPolicy policy, CancellationToken cancellation)
    {
        var policies = PolicyTable.Of(await _calls.PoliciesAsync(cancellation));
        return policies.Covering(policy.Application, policy.Prefix) is { } present && present.KeepsMoreThan(policy)
            ? $"This shortens the history of {Print.Name(policy.Prefix + "*")} and deletes the excess. "
                + $"Previous policy: {TextOf(present)}."
            : null;
    }

    private void Show(HistoryPolicy policy)
    {
        if (context.Json) Print.Json(context.Out, json => HistoryJson.Write(json, policy));
        else context.Out.WriteLine(TextOf(policy));
    }

    private static string TextOf(HistoryPolicy policy) =>
        $"{Print.Name(policy.Prefix + "*")}{(policy.Application is { } name ? $" in the application {name}" : "")}"
        + $" keeps {Print.Count(policy.Count, "earlier revision")}"
        + (policy.Age is { } age ? $" for {TimeArguments.Text(age)}" : "");
}
