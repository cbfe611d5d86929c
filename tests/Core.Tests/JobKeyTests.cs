using System.Text;

namespace OrleansKv.Core.Tests;

public sealed class JobKeyTests
{
    private static readonly string[] Pieces =
        ["a", "/", "~", "-", "0", "queue", "~queue/", "dead/", "é", "🌱", "\n", "\0"];

    [Fact]
    public void The_stored_form_and_the_receipt_never_change()
    {
        var job = new JobKey(
            "jobs/", JobFolder.Claimed, new(1799436432000), 1, 0x5e3a9c41d07b2f02, "00000000000000000001");
        Assert.Equal("jobs/~queue/claimed/1799436432000-1-5e3a9c41d07b2f02-00000000000000000001", job.Key.Text);
        Assert.Equal("jobs/~queue/extended/5e3a9c41d07b2f02", job.ExtensionKey.Text);
        Assert.StartsWith("AOw-TDpqb2JzL35xdWV1ZS9jbGFpbWVk", job.Receipt);
    }

    [Fact]
    public void Every_job_fits_into_a_key_that_sorts_by_its_time_and_parses_back()
    {
        foreach (var random in Enumerable.Range(0, 2000).Select(seed => new Random(seed)))
        {
            var job = AnyJob(random);
            Assert.Equal(job, JobKey.Parse(job.Key.Text));
            Assert.Equal(job.Folder == JobFolder.Delayed ? null : job, JobKey.FromReceipt(job.Receipt));
            Assert.InRange(Encoding.UTF8.GetByteCount(job.Key.Text), 1, Applications.KeyBytes);
            var now = new UnixTime(job.Time.Milliseconds + random.Next(-1, 2));
            var isDue = KeyOrder.Instance.Compare(job.Key.Text, JobKey.DueBound(job.Queue, job.Folder, now)) < 0;
            Assert.Equal(job.Time.Milliseconds <= now.Milliseconds, isDue);
        }
    }

    [Fact]
    public void A_damaged_receipt_is_rejected_and_a_damaged_key_parses_only_as_itself()
    {
        foreach (var random in Enumerable.Range(0, 2000).Select(seed => new Random(seed)))
        {
            var job = AnyJob(random) with { Folder = JobFolder.Claimed };
            var (receipt, key) = (Damaged(job.Receipt, random), Damaged(job.Key.Text, random));
            if (receipt != job.Receipt) Assert.Null(JobKey.FromReceipt(receipt));
            if (JobKey.Parse(key) is { } other) Assert.Equal(key, other.Key.Text);
        }
    }

    private static JobKey AnyJob(Random random)
    {
        string queue;
        do queue = "q" + Text(random, random.Next(4));
        while (JobKey.ProblemOfQueue(queue) is not null);
        var name = Text(random, random.Next(5)) + new string('é', random.Next(2) * 480);
        return new(
            queue, (JobFolder)random.Next(3), new(random.NextInt64(2, 9_000_000_000_000)), random.Next(),
            (ulong)random.NextInt64() << 1, JobKey.NameOf(queue, Key.From(queue + name)));
    }

    private static string Text(Random random, int pieces) => string.Concat(random.GetItems(Pieces, pieces));

    private static string Damaged(string text, Random random)
    {
        var at = random.Next(text.Length);
        return text[..at] + Text(random, random.Next(2)) + (random.Next(4) == 0 ? "" : text[(at + random.Next(2))..]);
    }
}
