using OrleansKv.Replication.Deletion;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Support;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Listing;

public sealed class DeletedRunsTests
{
    /// <summary>It is listed once the feature level has been raised.</summary>
    [Fact]
    public async Task A_run_does_not_cover_a_value_that_listings_hide_for_now()
    {
        using var three = new ThreeReplicas();
        var (deleted, hidden) = (Key.From("A"), Key.Existing("_/old"));
        three.OwnReplica.Runs.ShortestRun = 1;
        three.Own.Put(hidden, Samples.Accepted(1, "value"));
        await three.SetAsync(deleted);
        await three.DeleteAsync(deleted);
        await three.ConvergeAsync(deleted);
        three.OwnReplica.Runs.Hint(deleted);
        await new RunFinder(
            three.OwnReplica, three.Role, three.Replicas, three.Terms, three.Clock,
            three.Services.QuorumPages).RunOnceAsync(default);
        Assert.True(three.OwnReplica.Runs.Contains(deleted));
        Assert.False(three.OwnReplica.Runs.Contains(hidden));
    }

    /// <remarks>docs/internals/protocol/listing.md, rule R64.</remarks>
    [Fact]
    public void Keys_with_histories_stay_listed_if_their_run_is_dropped_during_a_wider_proof()
    {
        var runs = new DeletedRuns();
        var marked = new KeySpan("a", "b");
        runs.BeginProof();
        runs.EndProof(marked, Rows("a"), [], hasHistories: true);

        runs.BeginProof();
        runs.Storing(Key.From("a0"));
        runs.EndProof(new("a", "c"), Rows("b"), []);

        Assert.True(runs.FirstGap(new("a1", "b"), descending: false).Contains("a5"));

        static Key[] Rows(string prefix) => [.. Enumerable.Range(0, 8).Select(i => Key.From($"{prefix}{i}"))];
    }

    /// <summary>
    /// A scan at the head of a queue passes each run, so their number must not grow with the erased jobs.
    /// </summary>
    [Fact]
    public void Runs_whose_rows_are_erased_become_one()
    {
        var runs = new DeletedRuns();
        var erasing = new StoreBatch();
        for (var page = 1; page < 9; page++)
        {
            var rows = Enumerable.Range(0, DeletedRuns.LongestRun).Select(i => Key.From($"{page}/{i}")).ToList();
            runs.BeginProof();
            runs.EndProof(new($"{page}", $"{page + 1}"), rows, [], hasHistories: true);
            rows.ForEach(key => erasing.Rows[key] = null);
        }
        // A scan that needs histories gets one such run at a time.
        Assert.Equal("2", runs.FirstGap(new("1", null), descending: false).To);
        runs.Committed(erasing);
        Assert.Equal("9", runs.FirstGap(new("1", null), descending: false).To);
    }

    /// <summary>A run may forget what it covers, but it never covers a key with a value.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(8)]
    public void Gaps_contain_every_key_that_is_in_no_run_in_both_directions(int shortest)
    {
        var (random, runs, keys) = (new Random(shortest), new DeletedRuns(), Samples.Keys(600).ToList());
        var (valued, skipped) = (new HashSet<Key>(), 0);
        var withHistory = new HashSet<Key>();
        runs.ShortestRun = shortest;
        for (var step = 0; step < 300; step++)
        {
            var first = random.Next(keys.Count - 1);
            var span = new KeySpan(
                step % 20 == 0 ? "" : keys[first].Text, keys.ElementAtOrDefault(first + random.Next(1, 99)).Text);
            var rows = keys.Where(key => span.Contains(key.Text) && !runs.Contains(key)).ToList();
            valued.ExceptWith(rows.Where(_ => random.Next(2) == 0));
            Store();
            runs.BeginProof();
            var unproven = rows.Where(valued.Contains).ToList();
            if (random.Next(2) == 0) runs.Committed(new());
            Store();
            runs.Committed(new());
            runs.EndProof(span, rows, unproven, hasHistories: step % 7 == 0);
            withHistory.ExceptWith(rows);
            if (step % 7 == 0) withHistory.UnionWith(rows);

            Assert.DoesNotContain(valued, runs.Contains);
            skipped += keys.Count(runs.Contains);
            var open = keys.Where(key => !runs.Contains(key)).ToList();
            Assert.Equal(open, InGaps(descending: false));
            Assert.Equal(open, InGaps(descending: true));
            Assert.Empty(withHistory.Union(open).Except(InGaps(descending: step % 2 == 0, skipsHistories: false)));
        }
        Assert.InRange(skipped / 300, 200, 600);

        void Store()
        {
            var key = keys[random.Next(keys.Count)];
            valued.Add(key);
            runs.Storing(key);
        }

        IEnumerable<Key> InGaps(bool descending, bool skipsHistories = true)
        {
            var (gaps, rest) = (new List<KeySpan>(), KeySpan.All);
            while (runs.FirstGap(rest, descending, skipsHistories) is { IsEmpty: false } gap)
            {
                gaps.Add(gap);
                if ((descending ? gap.From : gap.To) is not { } end) break;
                rest = rest.Beyond(end, descending);
            }
            return keys.Where(key => gaps.Exists(gap => gap.Contains(key.Text)));
        }
    }
}
