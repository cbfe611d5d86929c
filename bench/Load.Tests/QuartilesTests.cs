namespace OrleansKv.Load.Tests;

public class QuartilesTests
{
    [Fact]
    public void The_order_of_the_values_does_not_matter() =>
        Assert.Equal(new Quartiles(2, 3, 4), Quartiles.Of([5, 1, 4, 2, 3]));

    [Fact]
    public void A_quartile_between_two_values_is_interpolated() =>
        Assert.Equal(new Quartiles(17.5, 25, 32.5), Quartiles.Of([10, 20, 30, 40]));

    [Fact]
    public void One_value_is_all_three_quartiles() => Assert.Equal(new Quartiles(7, 7, 7), Quartiles.Of([7]));

    [Fact]
    public void An_outlier_changes_nothing() =>
        Assert.Equal(new Quartiles(2, 3, 4), Quartiles.Of([1, 2, 3, 4, 1_000_000]));

    [Fact]
    public void There_are_no_quartiles_without_a_measurement()
    {
        Assert.Null(Quartiles.Of([]));
        Assert.Null(Quartiles.Of([double.NaN]));
    }

    [Fact]
    public void A_change_of_the_machines_speed_between_rounds_cancels_out() =>
        Assert.Equal(new Quartiles(1.25, 1.25, 1.25), Quartiles.OfRatios([125, 500, 250], [100, 400, 200]));

    /// <remarks>Both series have the median 200, so the ratio of the medians would be 1.</remarks>
    [Fact]
    public void Ratios_are_taken_within_rounds() =>
        Assert.Equal(new Quartiles(1.125, 2, 2), Quartiles.OfRatios([200, 400, 100], [100, 200, 400]));

    [Fact]
    public void A_round_without_a_ratio_is_ignored_and_does_not_shift_the_others() =>
        Assert.Equal(new Quartiles(3, 3, 3), Quartiles.OfRatios([double.NaN, 5, 30, 60], [1, 0, 10, 20]));

    [Fact]
    public void Series_of_different_lengths_are_rejected() =>
        Assert.Throws<ArgumentException>(() => Quartiles.OfRatios([1, 2], [1]));
}
