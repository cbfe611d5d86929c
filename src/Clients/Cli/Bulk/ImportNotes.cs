namespace OrleansKv.Cli.Bulk;

/// <summary>Reports on standard error how an import reads its file.</summary>
internal sealed class ImportNotes(TextWriter error, bool json)
{
    public bool AcceptsLoss { get; init; }

    public void Inform(string text) => error.WriteLine(text);

    /// <summary>Reports that a part of the file is omitted.</summary>
    /// <exception cref="CliException">The user has not accepted that.</exception>
    public void ReportLoss(string text)
    {
        if (!AcceptsLoss) throw CliException.Usage($"{text} {ImportOptions.LossAdvice}");
        Warn(text);
    }

    /// <summary>Reports something that is omitted or may be misread. With --json, it is an object.</summary>
    public void Warn(string text)
    {
        if (json) Print.Json(error, writer => writer.WriteString("warning", text));
        else error.WriteLine(Print.Visible(text));
    }
}
