using System.Collections.Concurrent;

namespace OrleansKv.Processes;

/// <summary>
/// Clients that move money between accounts. Each transaction also writes a record of its own, so a check can tell
/// which transfers have taken effect, and what each balance must be.
/// </summary>
/// <remarks>The clients use plain HTTP, which every release with transactions accepts, and never retry.</remarks>
internal sealed class Transfers
{
    private const int ClientsPerNode = 3;

    /// <summary>Few enough that transactions often meet each other's locks.</summary>
    private const int Accounts = 24;

    private readonly ConcurrentDictionary<string, Transfer> _answered = new();

    /// <summary>Whether each transfer had taken effect at its first check. That must never change.</summary>
    private readonly Dictionary<string, bool> _checked = [];

    private Task _running = Task.CompletedTask;
    private volatile bool _isStopping;
    private int _lastId;
    private int _acknowledged;

    /// <summary>The counts of transfers by outcome, for the test's output.</summary>
    public string Summary =>
        $"{_acknowledged} transfers acknowledged, {_answered.Values.Count(t => t.Answer.IsUnknown)} unknown, of which "
        + $"{_checked.Count(check => check.Value && _answered[check.Key].Answer.IsUnknown)} took effect";

    public void Start(IEnumerable<Node> through)
    {
        _isStopping = false;
        _running = Task.WhenAll(
            from node in through
            from _ in Enumerable.Range(0, ClientsPerNode)
            let client = node.Client
            select Task.Run(() => RunAsync(client)));
    }

    /// <summary>Waits until this many more transfers are acknowledged.</summary>
    public Task GoOnAsync(int transfers)
    {
        var until = Volatile.Read(ref _acknowledged) + transfers;
        return Poll.UntilAsync(
            $"{transfers} more transfers are acknowledged", () => Volatile.Read(ref _acknowledged) >= until,
            state: () => Summary);
    }

    public Task StopAsync()
    {
        _isStopping = true;
        return _running;
    }

    /// <summary>
    /// After a stop: every acknowledged transfer has its record, no rejected one has, and each balance is the sum of
    /// the recorded transfers. So none is lost, repeated or applied in part, and the balances add up to zero.
    /// </summary>
    public async Task VerifyAsync(Node through)
    {
        // A settled read of the accounts decides every transfer whose outcome is still unknown.
        var balances = new long[Accounts];
        for (var account = 0; account < Accounts; account++)
        {
            var answer = await through.Client.ReadAsync($"accounts/{account}?consistency=settled");
            if (answer.Status != 404) balances[account] = long.Parse(answer.MustBe(200).Value());
        }

        var expected = new long[Accounts];
        foreach (var (record, transfer) in _answered)
        {
            var found = await through.Client.ReadAsync(record);
            var isApplied = found.Status != 404;
            if (transfer.Answer.IsSuccess) Assert.True(isApplied, $"{record} is lost: {transfer}");
            else if (transfer.Answer.IsSurelyNotApplied) Assert.False(isApplied, $"{record} is applied: {transfer}");
            else Assert.True(transfer.Answer.IsUnknown, $"{record} got an unexpected response: {transfer}");
            _checked.TryAdd(record, isApplied);
            Assert.True(_checked[record] == isApplied, $"{record} has changed since the previous check: {transfer}");
            if (!isApplied) continue;

            Assert.Equal($"{transfer.Amount}", found.MustBe(200).Value());
            expected[transfer.From] -= transfer.Amount;
            expected[transfer.To] += transfer.Amount;
        }
        Assert.Equal(expected, balances);
    }

    private async Task RunAsync(NodeClient client)
    {
        using var retry = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        while (!_isStopping)
        {
            var id = Interlocked.Increment(ref _lastId);
            var record = $"transfers/{id}";
            var random = new Random(id);
            var from = random.Next(Accounts);
            var to = (from + random.Next(1, Accounts)) % Accounts;
            var amount = random.Next(1, 1_000_000);
            var answer = await client.PostAsync("/_/txn", $$"""
                {"then": [
                    {"op": "increment", "key": "accounts/{{from}}", "by": {{-amount}}},
                    {"op": "increment", "key": "accounts/{{to}}", "by": {{amount}}},
                    {"op": "put", "key": "{{record}}", "value": {{amount}}}]}
                """);
            _answered[record] = new(from, to, amount, answer);

            // There is no pause after a success, so that a kill finds transactions in progress.
            if (answer.IsSuccess) Interlocked.Increment(ref _acknowledged);
            else await retry.WaitForNextTickAsync();
        }
    }

    private sealed record Transfer(int From, int To, int Amount, Answer Answer);
}
