using System.Buffers;
using System.Text;
using OrleansKv.Backups;
using OrleansKv.Cli.Http;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Bulk;

/// <summary>
/// 'export': the keys of one application, or those outside all applications, with their values and in key order. Each
/// entry is read linearizably; the export as a whole is not a snapshot.
/// </summary>
internal sealed class Export(
    Terminal terminal, StoreClient client, ServerChoice servers, string file, bool json)
{
    /// <summary>Whether the export is written to standard output, which then must carry nothing else.</summary>
    private readonly bool _isOutput = Devices.IsStandardOutput(file);
    private long _entries;
    private long _bytes;

    /// <summary>Whether an exported key begins with the name of the file, which may be meant as a prefix.</summary>
    private bool _isNameOfKeys;

    private string PrefixAdvice => $"To export only the keys that begin with '{file}', use --prefix '{file}'.";

    public async Task<int> RunAsync(string prefix, CancellationToken cancellation)
    {
        await using var open = await OpenAsync(prefix, cancellation);
        // If standard error is redirected into the export, the data is buffered, so that an error message never follows
        // a partial export.
        if (open is not null && terminal.Error != TextWriter.Null)
        {
            await WriteAsync(open, prefix, cancellation);
        }
        else
        {
            // A partial export must not look like a complete one.
            using var part = open is null ? OutputFile.Create(file) : new PartFile(open);
            await WriteAsync(part.Stream, prefix, cancellation);
            part.Complete(replace: true);
        }
        if (json && !_isOutput) Print.Saved(terminal.Out, file, _entries);
        else if (!_isOutput || terminal.ErrorIsTerminal)
            terminal.Error.WriteLine(
                Print.Visible($"Exported {Print.Count(_entries, "key")}{(_isOutput ? "" : $" to '{file}'")}."));
        // 'consul kv export' takes a prefix where kv takes the file.
        if (prefix == "" && open is null && (_isNameOfKeys || !(Path.HasExtension(file) || Path.IsPathRooted(file))))
            Print.Warning(terminal, $"Every key was written to a file named '{file}'. {PrefixAdvice}", json);
        if (prefix == "" && client.Access.Application is null) await NameApplicationsAsync(cancellation);
        if (_entries > 0) return ExitCode.Ok;
        if (prefix == "" && client.Access.Application is not null)
            terminal.Error.WriteLine(await new ApplicationKeys(client, servers).HasNoKeysAsync(cancellation));
        if (Prefix.Advice(prefix) is { } advice) terminal.Error.WriteLine(advice);
        return ExitCode.Ok;
    }

    private async Task<Stream?> OpenAsync(string prefix, CancellationToken cancellation)
    {
        try
        {
            return await Devices.OpenOutputAsync(terminal, file, cancellation);
        }
        catch (CliException e) when (prefix == "" && file != "" && !_isOutput && !Devices.Has(file))
        {
            throw CliException.Usage(Path.EndsInDirectorySeparator(file) && !Directory.Exists(file)
                ? $"'{file}' is not the name of a file to write. {PrefixAdvice}"
                : Path.HasExtension(file) ? e.Message : $"{e.Message} {PrefixAdvice}");
        }
    }

    /// <summary>Names the applications, so that the export is not mistaken for a copy of the whole store.</summary>
    private async Task NameApplicationsAsync(CancellationToken cancellation)
    {
        string omitted;
        try
        {
            var names = await new ApplicationKeys(client, servers).NamesAsync(cancellation);
            if (names.Count == 0) return;
            omitted = $"the keys of these applications: {string.Join(", ", names)}";
        }
        catch (CliException)
        {
            omitted = "the keys of applications, if there are any"; // the export itself has succeeded
        }
        Print.Warning(
            terminal,
            $"The export leaves out {omitted}. Export each with --application NAME, or use 'kv backup'.", json);
    }

    private async Task WriteAsync(Stream stream, string prefix, CancellationToken cancellation)
    {
        await using var progress = new BulkProgress(terminal, "export", 0);
        if (!_isOutput)
            progress.Every(null, () => (Interlocked.Read(ref _entries), Interlocked.Read(ref _bytes)));
        var isScreen = _isOutput ? terminal.OutputIsTerminal : Devices.Has(file) && ScreenWriter.IsScreen(file);
        var lines = new ArrayBufferWriter<byte>();
        var name = Encoding.UTF8.GetBytes(file);
        ClusterIdentity? cluster = null;
        await foreach (var page in BackupPages.ListAsync(client, servers, prefix, cancellation))
        {
            var hasLocks = false;
            page.Visit(entry => hasLocks |= BulkWriter.IsLockHolder(entry));
            if (hasLocks) cluster ??= await ClusterIdentity.AskAsync(client, servers, terminal.Time, cancellation);
            page.Visit(entry =>
            {
                _isNameOfKeys |= entry.Key.StartsWith(name);
                BulkWriter.Write(lines, entry, cluster?.Id);
            });
            var written = isScreen ? ScreenWriter.Escape(lines.WrittenSpan) : lines.WrittenMemory;
            await stream.WriteAsync(written, cancellation);
            Interlocked.Add(ref _bytes, lines.WrittenCount);
            Interlocked.Add(ref _entries, page.Totals.Keys);
            lines.ResetWrittenCount();
        }
    }
}
