using System.Net;
using Microsoft.Data.Sqlite;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Hosting.Options;
using OrleansKv.Silo.Membership;

namespace OrleansKv.Cluster.Tests.Membership;

/// <summary>Stores that are configured with one membership database; nothing listens at the addresses.</summary>
public abstract class TableClaimTests
{
    private static readonly Guid First = new("11111111111111111111111111111111");
    private static readonly Guid Second = new("22222222222222222222222222222222");

    private static readonly IPEndPoint Here = new(IPAddress.Loopback, 3201);
    private static readonly IPEndPoint There = new(IPAddress.Loopback, 4201);

    private protected abstract Task<MembershipOptions> NewDatabaseAsync();

    [Fact]
    public virtual async Task Of_two_stores_that_start_at_the_same_time_one_gets_the_table_for_good()
    {
        var membership = await NewMadeAsync();
        var starts = Enumerable.Range(0, 8).Select(i => i % 2 == 0
            ? TryAsync(Claim(membership, First, Here))
            : TryAsync(Claim(membership, Second, There)));
        var refusals = await Task.WhenAll(starts);
        var isFirst = refusals[0] is null;
        Assert.Equal(Enumerable.Range(0, 8).Select(i => i % 2 == 0 == isFirst), refusals.Select(r => r is null));

        var (owner, address) = isFirst ? (First, Here) : (Second, There);
        var text = refusals.OfType<string>().First();
        Assert.Contains($"belongs to the cluster {owner:N} with silos at {address}", text, StringComparison.Ordinal);
        Assert.Contains("\"quorum\" or to another database", text, StringComparison.Ordinal);
    }

    /// <summary>As versions before have created it.</summary>
    [Fact]
    public virtual async Task A_table_without_an_owner_belongs_to_the_store_whose_silos_live_in_it()
    {
        var membership = await NewMadeAsync();
        var living = new OneSilo("B", Here) { Beats = true };
        var refusal = await TryAsync(Claim(membership, Second, There, living));
        Assert.Contains($"another cluster with silos at {Here}", refusal, StringComparison.Ordinal);
        Assert.Null(await TryAsync(Claim(membership, First, Here, living)));
        Assert.NotNull(await TryAsync(Claim(membership, Second, There, new OneSilo("B", Here))));
    }

    [Fact]
    public virtual async Task A_table_without_an_owner_whose_silos_have_ended_is_free()
    {
        var membership = await NewMadeAsync();
        Assert.Null(await TryAsync(Claim(membership, Second, There, new OneSilo("B", Here))));
    }

    /// <summary>A recovered store has a new id at the same addresses; two machines may both use 127.0.0.1.</summary>
    [Fact]
    public virtual async Task A_store_with_a_new_id_takes_the_table_over_unless_the_old_one_lives()
    {
        var membership = await NewMadeAsync();
        Assert.Null(await TryAsync(Claim(membership, First, Here)));
        var refusal = await TryAsync(Claim(membership, Second, Here, new OneSilo("B", Here) { Beats = true }));
        Assert.Contains($"the cluster {First:N}", refusal, StringComparison.Ordinal);
        Assert.Null(await TryAsync(Claim(membership, Second, Here, new OneSilo("B", Here))));
        Assert.Null(await TryAsync(Claim(membership, Second, Here, new OneSilo("B", Here) { Beats = true })));
    }

    /// <summary>A store with other ports is the same one, or a copy that runs beside it.</summary>
    [Fact]
    public virtual async Task A_store_at_new_addresses_takes_the_table_over_unless_silos_live_at_the_old_ones()
    {
        var membership = await NewMadeAsync();
        Assert.Null(await TryAsync(Claim(membership, First, Here)));
        var refusal = await TryAsync(Claim(membership, First, There, new OneSilo("B", Here) { Beats = true }));
        Assert.Contains($"a copy of this cluster ({First:N}) with silos at {Here}", refusal, StringComparison.Ordinal);
        Assert.Null(await TryAsync(Claim(membership, First, There, new OneSilo("B", Here))));
    }

    /// <summary>The silo of the original joined when the copy had already seen that the table was empty.</summary>
    [Fact]
    public virtual async Task A_silo_that_has_joined_finds_out_that_a_copy_took_the_table_over()
    {
        var membership = await NewMadeAsync();
        var original = Claim(membership, First, Here);
        await original.TakeAsync(CancellationToken.None).Soon();
        await original.ConfirmAsync(CancellationToken.None).Soon();
        Assert.Null(await TryAsync(Claim(membership, First, There, new OneSilo("B", Here))));
        var late = Claim(membership, First, Here, new OneSilo("B", There));
        await Assert.ThrowsAsync<ForeignTableException>(() => late.ConfirmAsync(CancellationToken.None).Soon());
    }

    private async Task<MembershipOptions> NewMadeAsync()
    {
        var membership = await NewDatabaseAsync();
        await MembershipSchema.EnsureAsync(membership);
        return membership;
    }

    /// <param name="b">The silo of node B of this store.</param>
    /// <param name="table">What the table has; by default the silo of this store, whose process has ended.</param>
    private static TableClaim Claim(MembershipOptions membership, Guid id, IPEndPoint b, OneSilo? table = null)
    {
        var node = NodeId.Parse("B");
        var nodes = new Dictionary<NodeId, NodeAddress> { [node] = new("localhost:1", "localhost:2", $"{b}") };
        var silos = new StoreSilos(new(node, "", nodes, new()), TimeProvider.System);
        return new(membership, table ?? new("B", b), id, silos, new SkippedTime());
    }

    /// <returns>The refusal; null if the store may use the table.</returns>
    private static async Task<string?> TryAsync(TableClaim claim)
    {
        try
        {
            await Task.Run(() => claim.TakeAsync(CancellationToken.None)).Soon();
            return null;
        }
        catch (ForeignTableException e)
        {
            return e.Message;
        }
    }
}

public sealed class SqliteClaimTests : TableClaimTests, IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose()
    {
        SqliteConnection.ClearAllPools();
        _folder.Dispose();
    }

    private protected override Task<MembershipOptions> NewDatabaseAsync() => Task.FromResult(
        new MembershipOptions(MembershipSchema.Sqlite, $"Data Source={_folder["membership.db"]}"));
}

/// <summary>
/// The claim tests on PostgreSQL. Each is listed by name, so that it is skipped where there is no server.
/// </summary>
[Collection(PostgreSqlCollection.Name)]
[Tier(2)]
public sealed class PostgreSqlClaimTests(PostgreSql server) : TableClaimTests
{
    [PostgreSqlFact]
    public override Task Of_two_stores_that_start_at_the_same_time_one_gets_the_table_for_good() =>
        base.Of_two_stores_that_start_at_the_same_time_one_gets_the_table_for_good();

    [PostgreSqlFact]
    public override Task A_table_without_an_owner_belongs_to_the_store_whose_silos_live_in_it() =>
        base.A_table_without_an_owner_belongs_to_the_store_whose_silos_live_in_it();

    [PostgreSqlFact]
    public override Task A_table_without_an_owner_whose_silos_have_ended_is_free() =>
        base.A_table_without_an_owner_whose_silos_have_ended_is_free();

    [PostgreSqlFact]
    public override Task A_store_with_a_new_id_takes_the_table_over_unless_the_old_one_lives() =>
        base.A_store_with_a_new_id_takes_the_table_over_unless_the_old_one_lives();

    [PostgreSqlFact]
    public override Task A_store_at_new_addresses_takes_the_table_over_unless_silos_live_at_the_old_ones() =>
        base.A_store_at_new_addresses_takes_the_table_over_unless_silos_live_at_the_old_ones();

    [PostgreSqlFact]
    public override Task A_silo_that_has_joined_finds_out_that_a_copy_took_the_table_over() =>
        base.A_silo_that_has_joined_finds_out_that_a_copy_took_the_table_over();

    private protected override Task<MembershipOptions> NewDatabaseAsync() => server.NewDatabaseAsync();
}
