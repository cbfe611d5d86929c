using System.Diagnostics;
using System.Text.Json;
using OrleansKv.Faults.Together;

namespace OrleansKv.Faults.Year;

/// <summary>
/// Takes keys by getdel just when the eraser reaches their old rows, puts them again, and retries the getdel. Only the
/// new tombstone remembers the first attempt: if it is erased before its grace, the retry deletes the second value.
/// </summary>
internal sealed class Tickets(LocalCluster cluster, Churn churn, YearPlan plan, Callers callers)
{
    /// <summary>The eraser's moment is known only to a second or two, so the keys are taken in several parts.</summary>
    private const int Parts = 10;
    private const double SecondsBetweenParts = 0.2;

    private int _recognized;
    private int _undecided;

    /// <summary>Retries that got the answer of their first attempt.</summary>
    public int Recognized => Volatile.Read(ref _recognized);

    public void Start() => callers.Start("tickets", 3, every: 1000, RoundAsync);

    public override string ToString() => $"{Recognized} retries recognized, {_undecided} refused or unknown";

    private async Task RoundAsync()
    {
        await Callers.HoldAsync(0.1 + (plan.Grace.TotalSeconds / 5 * Random.Shared.NextDouble()));
        var tickets = new List<string>();
        var age = Stopwatch.StartNew();
        // The tombstones among the tickets keep the eraser busy between listing a ticket and reading its row.
        foreach (var keys in Churn.NewKeys("tickets/", 6 * plan.KeysPerSecond).Chunk(200))
        {
            var created = await churn.CreateAsync(keys);
            await churn.DeleteAsync(created[..(created.Length / 2)]);
            tickets.AddRange(created[(created.Length / 2)..]);
        }
        await Task.WhenAll(tickets.Index().GroupBy(each => each.Index % Parts, each => each.Item).Select(async part =>
        {
            var untilAged = Math.Max(0, (plan.Grace - age.Elapsed).TotalSeconds);
            await Callers.HoldAsync(untilAged + ((part.Key + 1) * SecondsBetweenParts));
            await TakeTwiceAsync([.. part]);
        }));
    }

    private async Task TakeTwiceAsync(string[] keys)
    {
        var sinceFirst = Stopwatch.StartNew();
        var first = await TakeAsync(keys, age: null);
        await Callers.HoldAsync(2);
        var renewed = await churn.PutAsync([.. first.Keys], _ => Value.FromText("second"));
        var retried = await TakeAsync(renewed, sinceFirst.Elapsed.TotalSeconds);
        foreach (var (key, answer) in retried)
            callers.Check(answer == first[key], $"a getdel got {first[key]}, and its retry {answer}");
        Interlocked.Add(ref _recognized, retried.Count);
        Interlocked.Add(ref _undecided, renewed.Length - retried.Count);
        await churn.DeleteAsync(renewed);
        await churn.DeleteAsync([.. keys.Except(first.Keys)], mustExist: false);
    }

    /// <summary>Sends a getdel of each key to any node, always under the same idempotency key.</summary>
    /// <returns>The answers of those that succeeded.</returns>
    private async Task<Dictionary<string, string>> TakeAsync(string[] keys, double? age)
    {
        var taken = new Dictionary<string, string>();
        if (keys.Length == 0) return taken;
        var operations = keys.Select(key => new { op = "getdel", key, idempotencyKey = key });
        var node = cluster.Nodes[Random.Shared.Next(cluster.Nodes.Count)];
        var answer = await node.Client.BatchAsync(JsonSerializer.Serialize(new { operations }), age);
        if (answer.IsUnknown || answer.IsSurelyNotApplied) return taken;
        foreach (var (key, result) in keys.Zip(answer.MustBe(200).Json().GetProperty("results").EnumerateArray()))
        {
            var each = answer with { Status = result.GetProperty("status").GetInt32(), Body = result.GetRawText() };
            if (each.IsSuccess) taken[key] = each.Body;
            else if (each.Status == 507) callers.Check(callers.AllowsFullDisks, $"a getdel got {each.Body}");
            else callers.Check(each.IsUnknown || each.Status == 503, $"a getdel got {each.Body}");
        }
        return taken;
    }
}
