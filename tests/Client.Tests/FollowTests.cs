using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <summary>docs/client.md, Following the cluster.</summary>
public sealed class FollowTests : IAsyncLifetime
{
    private static readonly string[] Keys = [.. Enumerable.Range(0, 30).Select(i => $"key{i}")];

    private readonly MemoryStore _store = new(TimeProvider.System);
    private readonly SortedDictionary<char, KvNode> _nodes = [];
    private readonly List<KvNode> _started = [];
    private readonly List<HttpKeyValueClient> _clients = [];
    private long _epoch;

    public async Task InitializeAsync()
    {
        foreach (var name in "ABC") _nodes[name] = await StartAsync();
        Announce("ABC");
    }

    public async Task DisposeAsync()
    {
        foreach (var client in _clients) client.Dispose();
        foreach (var node in _started) await node.DisposeAsync();
    }

    [Theory]
    [InlineData("127.0.0.1", null)]
    [InlineData("localhost", "shop")]
    public async Task From_one_address_each_change_goes_to_the_owner_of_its_key(string host, string? application)
    {
        var client = await LearnedAsync(
            _nodes['A'].Address.Replace("127.0.0.1", host), o => o.Application = application);
        NodeId[] all = [.. "ABC".Select(name => NodeId.Parse($"{name}"))];
        foreach (var key in Keys)
        {
            var stored = application is null ? key : $"_/apps/{application}/{key}";
            await client.SetStringAsync(key, "v");
            var owner = _nodes[Rendezvous.Owner(stored, all)!.ToString()![0]];
            Assert.EndsWith($"/{key}", owner.Requests.Last(request => request.Method == "PUT").Target);
        }
        await client.GetStringAsync("read");
        Assert.Contains(_nodes['A'].Requests, request => request.Target.EndsWith("/read?raw"));
    }

    [Fact]
    public async Task Transactions_go_to_the_owner_of_their_key_or_of_the_key_that_they_share()
    {
        var client = await LearnedAsync(_nodes['A'].Address);
        foreach (var key in Keys) await ExpectAtOwnerAsync(key, [key]);
        await ExpectAtOwnerAsync("total", ["total"]);
        foreach (var key in Keys) await ExpectAtOwnerAsync("total", [$"order/{key}", "total"]);

        async Task ExpectAtOwnerAsync(string routingKey, string[] keys)
        {
            var owner = _nodes.Values.Single(node => node.Address == client.View.OwnerOf(Key.From(routingKey))?.Name);
            owner.Requests.Clear();
            await client.TransactAsync(new Transaction().Then(keys.Select(one => new BatchOperation.Increment(one))));
            Assert.Contains(owner.Requests, request => request.Target == "/_/txn");
        }
    }

    [Fact]
    public async Task A_transaction_whose_answer_the_owner_loses_is_applied_once()
    {
        var client = await LearnedAsync(_nodes['A'].Address);
        var key = Keys.First(k => client.View.OwnerOf(Key.From(k))?.Name == _nodes['B'].Address);
        _nodes['B'].ExemptsStatus = true;
        _nodes['B'].Fault = Faults.LoseAnswer;
        await client.TransactAsync(new Transaction().Then(new BatchOperation.Increment(key))).Soon();
        Assert.Contains(_nodes['B'].Requests, request => request.Target == "/_/txn");
        Assert.Equal("1", await client.GetStringAsync(key));
    }

    [Fact]
    public async Task Without_PreferOwner_the_client_stays_with_its_node_and_still_fails_over()
    {
        var client = await LearnedAsync(_nodes['A'].Address, o => o.PreferOwner = false);
        await SetAllAsync(client);
        Assert.Equal(Keys.Length, Puts(_nodes['A']));
        await _nodes['A'].GoDownAsync();
        Assert.Equal("v", await client.GetStringAsync(Keys[0]));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Without_LearnNodes_or_with_a_handler_of_its_own_the_client_keeps_to_its_addresses(bool hasHandler)
    {
        using var handler = new SocketsHttpHandler();
        var client = Client(_nodes['A'].Address, o =>
        {
            if (hasHandler) o.CreateHandler = () => handler;
            else o.LearnNodes = false;
            o.Retry.RefusedPatience = TimeSpan.Zero;
        });
        await SetAllAsync(client);
        await _nodes['A'].GoDownAsync();
        await Assert.ThrowsAsync<StoreUnavailableException>(() => client.GetStringAsync("k"));
        Assert.All(_nodes.Values.SelectMany(node => node.Requests), request => Assert.Equal("PUT", request.Method));
    }

    [Fact, Tier(2)]
    public async Task An_idle_client_finds_nodes_that_had_no_vote_yet_when_all_that_it_knew_are_gone()
    {
        var client = await LearnedAsync(_nodes['A'].Address, o =>
        {
            // A node that is found ends the pause.
            o.Retry.FirstPause = o.Retry.LongestPause = TimeSpan.FromHours(1);
            o.Retry.Deadline = TimeSpan.FromDays(1);
        });
        foreach (var name in "DEF") _nodes[name] = await StartAsync();
        Announce("ABC");
        await Poll.UntilAsync("the new nodes are listed", () => client.View.Status!.Nodes.Count == 6);
        foreach (var name in "ABC") await _nodes[name].GoDownAsync();
        foreach (var name in "ABC") _nodes.Remove(name);
        Announce("DEF");

        await SetAllAsync(client).Soon();
        Assert.InRange(_nodes.Values.Sum(Puts), Keys.Length, int.MaxValue);
        await Poll.UntilAsync("only the new nodes are known", () =>
            client.View.Known.Select(s => s.Name).ToHashSet().SetEquals(_nodes.Values.Select(n => n.Address)));
    }

    [Fact]
    public async Task A_balancer_gets_all_requests_while_it_answers_and_the_nodes_only_after_it()
    {
        var balancer = await StartAsync();
        balancer.View.Status = _nodes['A'].View.Status;
        var client = Client(balancer.Address);
        await client.GetStringAsync("k");
        await Poll.UntilAsync("the status is known", () => client.View.Status is not null);
        await SetAllAsync(client);
        Assert.Equal(Keys.Length, Puts(balancer));

        await balancer.GoDownAsync();
        Assert.Equal("v", await client.GetStringAsync(Keys[0]));
    }

    [Theory]
    [InlineData("another cluster", "B")]
    [InlineData("c1", "C")]
    public async Task An_address_at_which_another_node_answers_gets_no_keys(string cluster, string name)
    {
        var stranger = _nodes['B'];
        stranger.View.Status = stranger.View.Status with { ClusterId = cluster, Node = name };
        var client = await LearnedAsync(_nodes['A'].Address, ready: 2);
        await Poll.UntilAsync("the stranger was asked", () => !stranger.Requests.IsEmpty);
        await SetAllAsync(client);
        await _nodes['A'].GoDownAsync();
        await SetAllAsync(client);
        Assert.All(stranger.Requests, request => Assert.Equal("/_/cluster", request.Target));
    }

    [Fact]
    public async Task A_token_is_not_sent_to_a_listed_host_that_the_CA_has_not_vouched_for()
    {
        using TempFolder ours = new(), theirs = new();
        var handshakes = 0;
        _nodes['A'] = await StartAsync(WithTls(ours));
        _nodes['B'] = await StartAsync(listen =>
        {
            listen.Use(async (ConnectionContext _, Func<Task> next) =>
            {
                await next();
                Interlocked.Increment(ref handshakes);
            });
            WithTls(theirs)(listen);
        });
        Announce("ABC"); // C has no TLS at all
        var client = await LearnedAsync(
            $"https://{_nodes['A'].Address}", o => (o.CaFile, o.Token) = (ours["ca.crt"], "secret"), ready: 1);
        await Poll.UntilAsync("a connection to B has ended", () => Volatile.Read(ref handshakes) > 0);
        await SetAllAsync(client);
        Assert.All("BC", name => Assert.Empty(_nodes[name].Requests));
    }

    [Fact]
    public async Task A_change_leaves_a_silent_owner_as_soon_as_the_cluster_suspects_it()
    {
        var forever = TimeSpan.FromHours(1);
        var client = await LearnedAsync(
            _nodes['A'].Address, o => (o.Retry.AttemptTimeout, o.Retry.Deadline) = (forever, forever));
        var key = Keys.First(k => client.View.OwnerOf(Key.From(k))?.Name == _nodes['B'].Address);
        _nodes['B'].Fault = Faults.Hang;
        var change = client.SetStringAsync(key, "v");
        await Poll.UntilAsync("the owner has the change", () => Puts(_nodes['B']) == 1);
        Announce("ABC", suspected: 'B');
        await change.Soon();

        await SetAllAsync(client).Soon();
        Assert.Equal(1, Puts(_nodes['B']));
    }

    [Theory, Tier(2)]
    [InlineData(0.1, false)]
    [InlineData(3.0, true)]
    [InlineData(null, true)]
    public async Task A_node_that_the_others_are_just_reconnecting_to_is_not_given_up(double? silent, bool isLost)
    {
        var client = await LearnedAsync(_nodes['A'].Address);
        foreach (var view in _nodes.Values.Select(node => node.View))
            view.Status = view.Status with
            {
                Nodes = [.. view.Status.Nodes.Select(
                    row => row.Node == "B" ? row with { State = "unreachable", SilentSeconds = silent } : row)],
            };
        await Poll.UntilAsync("the client knows", () => client.View.Status!.Nodes[1].State == "unreachable");
        Assert.Equal(isLost ? 1 : 0, client.View.Lost.Count(address => address.EndsWith(_nodes['B'].Address)));
    }

    private static int Puts(KvNode node) => node.Requests.Count(request => request.Method == "PUT");

    private static async Task SetAllAsync(HttpKeyValueClient client)
    {
        foreach (var key in Keys) await client.SetStringAsync(key, "v");
    }

    private static Action<ListenOptions> WithTls(TempFolder folder)
    {
        TestCertificates.Create(folder.Path, "test");
        return listen => listen.UseHttps(X509Certificate2.CreateFromPemFile(folder["A.crt"], folder["A.key"]));
    }

    private async Task<KvNode> StartAsync(Action<ListenOptions>? listen = null)
    {
        _started.Add(await KvNode.StartAsync(_store, TimeProvider.System, listen));
        return _started[^1];
    }

    /// <summary>Every node lists all nodes from now on, and these as voters.</summary>
    private void Announce(string voters, char suspected = ' ')
    {
        _epoch++;
        foreach (var (self, node) in _nodes)
            node.View.Status = new(
                $"{self}", "up", voters.Contains(self), null, "c1", _epoch, 0, [.. _nodes.Select(n => RowOf(n, self))])
            {
                Owners = [.. voters.Select(name => $"{name}")],
            };

        NodeStatus RowOf(KeyValuePair<char, KvNode> node, char self) => new(
            $"{node.Key}", node.Key == self ? "self" : node.Key == suspected ? "suspected" : "up",
            voters.Contains(node.Key), node.Value.Address, 0, true, 0, 0, 0);
    }

    private HttpKeyValueClient Client(string address, Action<OrleansKvHttpOptions>? configure = null)
    {
        var options = new OrleansKvHttpOptions { Nodes = { address } };
        options.Retry.Deadline = options.Retry.RefusedPatience = options.Retry.AttemptTimeout = Poll.Patience;
        configure?.Invoke(options);
        _clients.Add(new(options));
        return _clients[^1];
    }

    private async Task<HttpKeyValueClient> LearnedAsync(
        string address, Action<OrleansKvHttpOptions>? configure = null, int ready = 3)
    {
        var client = Client(address, configure);
        await client.GetStringAsync("k");
        await Poll.UntilAsync("the nodes are known", () => client.View.Ready.Count == ready);
        return client;
    }
}
