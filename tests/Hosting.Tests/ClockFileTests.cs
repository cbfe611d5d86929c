namespace OrleansKv.Hosting.Tests;

/// <remarks>docs/internals/protocol/steps.md, rule R149.</remarks>
public sealed class ClockFileTests : IDisposable
{
    private readonly TempFolder _folder = new();

    private ClockFile Saved => new(_folder.Path);

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_next_process_gets_the_last_reading()
    {
        Assert.Null(Saved.Load());
        await Saved.SaveAsync(new(1_800_000_000_000, 123_456, 789));
        Assert.Equal(new(1_800_000_000_000, 123_456, 789), Saved.Load());
        await Saved.SaveAsync(new(5, 6, null));
        Assert.Equal(new(5, 6, null), Saved.Load());
    }

    [Theory]
    [InlineData(""), InlineData("\0\0\0"), InlineData("18 x 3"), InlineData("-1 2 3")]
    public void A_damaged_file_has_no_reading(string content)
    {
        File.WriteAllText(_folder["last-time"], content);
        Assert.Null(Saved.Load());
    }
}
