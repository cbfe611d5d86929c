using OrleansKv.Hosting.Options;

namespace OrleansKv.Hosting.Tests;

public sealed class OptionTableTests
{
    [Fact]
    public void Every_number_has_a_range_and_every_name_is_unique()
    {
        var options = new OptionTable().All;
        Assert.All(options, option => Assert.Equal(option.Kind == OptionKind.Number, option.Range is not null));
        Assert.Equal(options.Count, options.SelectMany(o => new[] { o.Name }).Distinct().Count());
    }
}
