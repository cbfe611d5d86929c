using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Http.Json;

namespace OrleansKv.TestKit.Processes;

/// <summary>The three silos of samples/Bank as processes.</summary>
public sealed class BankCluster : IAsyncDisposable
{
    public static readonly int[] All = [0, 1, 2];

    private readonly TempFolder _folder = new();
    private readonly int _ports = FreePorts.NextRange(12);
    private readonly NodeProcess?[] _silos = new NodeProcess?[3];
    private readonly HttpClient _http = new() { Timeout = Poll.Patience };

    public NodeProcess this[int silo] => _silos[silo]!;

    public string Interest { get; init; } = "01:00:00";

    /// <summary>The build of the sample that the next processes run.</summary>
    public string Program { get; set; } = Repository.Sample("Bank", "OrleansKv.Bank.dll");

    /// <summary>For each silo, the variables that are added to the environment of its next processes.</summary>
    public IReadOnlyList<Dictionary<string, string>> Environments { get; } = [[], [], []];

    public string Logs => string.Join(
        '\n', _silos.SelectMany((silo, i) => silo?.Output.Concat(silo.Errors).Select(line => $"{i}: {line}") ?? []));

    public NodeProcess Run(params string[] options) => Run([], options);

    /// <summary>A client of the store's own HTTP API at a silo.</summary>
    public NodeClient NewStoreClient(int silo) => new($"127.0.0.1:{_ports + 9 + silo}", Surroundings.Loopback);

    /// <summary>Starts the process of a silo, and does not wait for it.</summary>
    public NodeProcess Launch(int silo)
    {
        _silos[silo]?.Dispose();
        return _silos[silo] = Run(Environments[silo], ["--silo", $"{silo}"]);
    }

    public async Task StartAsync(params int[] silos)
    {
        foreach (var silo in silos) Launch(silo);
        await ServeAsync(silos);
    }

    /// <summary>The page is served once the silo is active.</summary>
    public async Task ServeAsync(params int[] silos)
    {
        foreach (var silo in silos)
            await Poll.UntilAsync($"silo {silo} serves", () => IsUpAsync(silo), state: () => Logs);
    }

    /// <returns>How long the last of them took.</returns>
    public async Task<TimeSpan> StopAsync(params int[] silos)
    {
        var since = Stopwatch.GetTimestamp();
        foreach (var silo in silos) this[silo].Signal(Signals.Terminate);
        await Poll.UntilAsync("they have stopped", () => silos.All(silo => this[silo].HasExited), state: () => Logs);
        foreach (var silo in silos) Assert.True(await this[silo].ExitAsync(Poll.Patience) == 0, Logs);
        return Stopwatch.GetElapsedTime(since);
    }

    public Task KillAsync(params int[] silos) => Task.WhenAll(silos.Select(silo => this[silo].KillAsync()));

    public async Task<Statement> ViewAsync(int silo, string account, TimeSpan? patience = null)
    {
        Statement? seen = null;
        await Poll.UntilAsync(
            $"{account} answers", async () => (seen = await TryAsync(HttpMethod.Get, silo, account)) is not null,
            patience, state: () => Logs);
        return seen!;
    }

    /// <returns>Null if it is unknown whether it was booked.</returns>
    public Task<Statement?> BookAsync(int silo, string account, int cents, CancellationToken cancellation = default) =>
        TryAsync(HttpMethod.Post, silo, $"{account}?cents={cents}", cancellation);

    /// <summary>The last ten bookings that the account's stream has delivered.</summary>
    public async Task<Booking[]> HistoryAsync(int silo, string account) =>
        (await _http.GetFromJsonAsync<Booking[]>($"http://127.0.0.1:{_ports + silo}/accounts/{account}/history"))!;

    public async ValueTask DisposeAsync()
    {
        foreach (var silo in _silos.OfType<NodeProcess>())
        {
            await silo.KillAsync();
            silo.Dispose();
        }
        _http.Dispose();
        _folder.Dispose();
    }

    private NodeProcess Run(Dictionary<string, string> environment, string[] options)
    {
        var program = new ProcessStartInfo(
            "dotnet", [Program, "--ports", $"{_ports}", "--data", _folder.Path, "--interest", Interest, .. options]);
        foreach (var (variable, value) in environment) program.Environment[variable] = value;
        return new(program, start => Process.Start(start)!);
    }

    private async Task<bool> IsUpAsync(int silo)
    {
        try
        {
            return (await _http.GetStringAsync($"http://127.0.0.1:{_ports + silo}/")).Contains("<h1>Bank</h1>");
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    private async Task<Statement?> TryAsync(
        HttpMethod method, int silo, string target, CancellationToken cancellation = default)
    {
        try
        {
            // With content, so that HttpClient does not send it again by itself.
            using var request = new HttpRequestMessage(method, $"http://127.0.0.1:{_ports + silo}/accounts/{target}")
            {
                Content = method == HttpMethod.Post ? new StringContent("") : null,
            };
            using var answer = await _http.SendAsync(request, cancellation);
            return answer.IsSuccessStatusCode ? await answer.Content.ReadFromJsonAsync<Statement>(cancellation) : null;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or IOException
            or System.Net.Sockets.SocketException)
        {
            return null;
        }
    }

    public sealed record Statement(long Balance, long Interest, long Views, int Silo);

    public sealed record Booking(long Number, long Cents);
}

/// <summary>Deposits one cent after the other into one account, and checks the history of its balances.</summary>
public sealed class Depositor(BankCluster bank, int silo, string account)
{
    private readonly ConcurrentQueue<(long? Balance, long At)> _answers = [];

    public string Account => account;

    /// <summary>The silo of the grain at the last deposit.</summary>
    public int Home { get; private set; }

    public int Acknowledged => _answers.Count(answer => answer.Balance is not null);

    public async Task RunAsync(CancellationToken stop)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while (!stop.IsCancellationRequested && await pace.WaitForNextTickAsync(CancellationToken.None))
        {
            var statement = await bank.BookAsync(silo, account, 1, stop);
            Home = statement?.Silo ?? Home;
            _answers.Enqueue((statement?.Balance, Stopwatch.GetTimestamp()));
        }
    }

    /// <summary>The longest time between two acknowledged deposits, the later of which was after that moment.</summary>
    public TimeSpan LongestGap(long since)
    {
        var times = _answers.Where(answer => answer.Balance is not null).Select(answer => answer.At).ToArray();
        return times.Zip(times.Skip(1)).Where(pair => pair.Second > since)
            .Max(pair => Stopwatch.GetElapsedTime(pair.First, pair.Second));
    }

    /// <summary>Every balance is one above the one before, plus at most the deposits that were not answered.</summary>
    public void Check(long final)
    {
        var (last, open) = (0L, 0L);
        foreach (var balance in _answers.Select(answer => answer.Balance).Append(final + 1))
        {
            if (balance is not { } known)
            {
                open++;
                continue;
            }
            Assert.InRange(known, last + 1, last + 1 + open);
            (open, last) = (open - (known - last - 1), known);
        }
    }
}
