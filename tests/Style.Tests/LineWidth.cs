namespace OrleansKv.Style.Tests;

/// <summary>The formatter does not wrap lines.</summary>
public class LineWidth
{
    private const int Columns = 120;

    [Fact]
    public void No_line_is_wider_than_120_columns() => Offenders.None(
        from file in Sources.All
        from line in file.Lines.Select((text, i) => (Text: text, Number: i + 1))
        where line.Text.EnumerateRunes().Count() > Columns
        select $"{file}:{line.Number}");
}
