using System.Buffers;
using System.Text;
using OrleansKv.Backups;
using OrleansKv.Cli.Http;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Bulk;

/// <summary>
/// 'export': the keys of one application, or those outside all applications, with their values and in key order. The
/// keys are a snapshot of one instant by default. The counters of the exported sequences follow.
/// </summary>
internal sealed class Export(
    Terminal terminal, StoreClient client, ServerChoice servers, string file, ExportOptions options)
{
    /// <summary>Whether the export is written to standard output, which then must carry nothing else.</summary>
    private readonly bool _isOutput = Devices.IsStandardOutput(file);
    private readonly string _prefix = options.Prefix ?? "";
    private long _entries;
    private long _bytes;
    private ClusterIdentity? _cluster;

    /// <summary>The file's name if it may be meant as a prefix, which 'consul kv export' takes in its place.</summary>
    private byte[]? _possiblePrefix;

    private string PrefixAdvice => $"To export only the keys that begin with '{file}', use --prefix '{file}'.";

    public async Task<int> RunAsync(CancellationToken cancellation)
    {
        await using var open = await OpenAsync(cancellation);
        if (open is null) CheckFile();
        if (options.Prefix is null && client.Access.Application is null) await RefuseApplicationsAsync(cancellation);
        if (open is not null)
        {
            await SendAsync(open, cancellation);
        }
        else
        {
            // A partial export must not look like a complete one.
            using var part = OutputFile.Create(file);
            await WriteAsync(part.Stream, cancellation);
            part.Complete(options.Replaces);
        }
        if (options.Json && !_isOutput) Print.Saved(terminal.Out, file, _entries);
        else if (!_isOutput || terminal.ErrorIsTerminal)
            terminal.Error.WriteLine(
                Print.Visible($"Exported {Print.Count(_entries, "key")}{(_isOutput ? "" : $" to '{file}'")}."));
        if (_entries > 0) return ExitCode.Ok;
        if (_prefix == "" && client.Access.Application is not null)
            terminal.Error.WriteLine(await new ApplicationKeys(client, servers).HasNoKeysAsync(cancellation));
        if (Prefix.Advice(_prefix) is { } advice) terminal.Error.WriteLine(advice);
        return ExitCode.Ok;
    }

    private async Task<Stream?> OpenAsync(CancellationToken cancellation)
    {
        try
        {
            return await Devices.OpenOutputAsync(terminal, file, cancellation);
        }
        catch (CliException e) when (options.Prefix is null && file != "" && !_isOutput && !Devices.Has(file))
        {
            throw CliException.Usage(Path.EndsInDirectorySeparator(file) && !Directory.Exists(file)
                ? $"'{file}' is not the name of a file to write. {PrefixAdvice}"
                : Path.HasExtension(file) ? e.Message : $"{e.Message} {PrefixAdvice}");
        }
    }

    private void CheckFile()
    {
        if (options.Prefix is null && file.Split('/', '\\')[0] is not ("." or ".."))
        {
            if (!Path.HasExtension(file) && !Path.IsPathRooted(file)) throw MayBePrefix();
            _possiblePrefix = Encoding.UTF8.GetBytes(file);
        }
        if (!options.Replaces && File.Exists(file))
            throw CliException.Usage($"'{file}' exists: name another file, or use --force to replace it.");
    }

    private CliException MayBePrefix() => CliException.Usage(
        $"'{file}' may be a file or a prefix. {PrefixAdvice} To write every key to a file of that name, "
        + (Path.IsPathRooted(file) ? "add --prefix '*'." : $"write ./{file}."));

    /// <summary>Refuses an export that would be mistaken for a copy of the whole store.</summary>
    private async Task RefuseApplicationsAsync(CancellationToken cancellation)
    {
        if (await new ApplicationKeys(client, servers).NamesAsync(cancellation) is [_, ..] names)
            throw CliException.Usage(
                $"The export would leave out these applications: {string.Join(", ", names)}. Export each with "
                + "--application NAME, and the other keys with --prefix '*', or use 'kv backup'.");
    }

    /// <summary>Writes the export to a pipe or a device, usually by way of a temporary file.</summary>
    private async Task SendAsync(Stream output, CancellationToken cancellation)
    {
        using var spool = TrySpool(output);
        await WriteAsync(spool?.Stream ?? output, cancellation);
        if (spool is null) return;
        spool.Stream.Position = 0;
        await spool.Stream.CopyToAsync(output, cancellation);
    }

    /// <returns>Null if the export goes directly to the output.</returns>
    private PartFile? TrySpool(Stream output)
    {
        // Standard error is redirected into the export, and no error message may follow a partial one.
        if (terminal.Error == TextWriter.Null) return new(output);
        try
        {
            // A snapshot would expire while a slow reader blocks the output.
            return options.IsSnapshot ? new(output) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null; // a read-only container; most readers are fast enough
        }
    }

    private async Task WriteAsync(Stream stream, CancellationToken cancellation)
    {
        await using var progress = new BulkProgress(terminal, "export", 0);
        if (!_isOutput)
            progress.Every(null, () => (Interlocked.Read(ref _entries), Interlocked.Read(ref _bytes)));
        await WriteKeysAsync(stream, _prefix, options.IsSnapshot, cancellation);
        // Without its counter (head), an imported sequence would issue the positions of deleted entries again. A
        // counter only grows, so it may be read after the snapshot.
        if (SequenceKeys.ProblemOf(_prefix) is null && SequenceKeys.HeadOf(_prefix) is var heads
            && Key.TryCreate(heads, out _, out _))
            await WriteKeysAsync(stream, heads, isSnapshot: false, cancellation);
    }

    private async Task WriteKeysAsync(Stream stream, string prefix, bool isSnapshot, CancellationToken cancellation)
    {
        var isScreen = _isOutput ? terminal.OutputIsTerminal : Devices.Has(file) && ScreenWriter.IsScreen(file);
        var lines = new ArrayBufferWriter<byte>();
        await foreach (var page in BackupPages.ListAsync(client, servers, prefix, isSnapshot, cancellation))
        {
            var hasLocks = false;
            page.Visit(entry => hasLocks |= BulkWriter.IsLockHolder(entry));
            if (hasLocks) _cluster ??= await ClusterIdentity.AskAsync(client, servers, terminal.Time, cancellation);
            page.Visit(entry =>
            {
                if (_possiblePrefix is not null && entry.Key.StartsWith(_possiblePrefix)) throw MayBePrefix();
                BulkWriter.Write(lines, entry, _cluster?.Id);
            });
            var written = isScreen ? ScreenWriter.Escape(lines.WrittenSpan) : lines.WrittenMemory;
            await stream.WriteAsync(written, cancellation);
            Interlocked.Add(ref _bytes, lines.WrittenCount);
            Interlocked.Add(ref _entries, page.Totals.Keys);
            lines.ResetWrittenCount();
        }
    }
}

/// <param name="Prefix">Null if none was given; empty for all keys outside the applications.</param>
/// <param name="Replaces">Whether an existing file is replaced.</param>
internal sealed record ExportOptions(string? Prefix, bool Replaces, bool Json, bool IsSnapshot);
