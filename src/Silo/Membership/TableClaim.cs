using System.Data.Common;
using Orleans;
using Orleans.Runtime;
using OrleansKv.Grains;
using OrleansKv.Hosting.Options;

namespace OrleansKv.Silo.Membership;

/// <summary>
/// Claims a database's membership table for one store. All clusters have the same name in Orleans, so the silos of two
/// stores in one table would form one cluster. The first store wins; the silos of another one do not start.
/// </summary>
/// <remarks>
/// A store that was recovered has a new cluster id at the same addresses, and one whose addresses were changed has the
/// old id at new ones. Either takes the table over, unless the recorded owner still has live silos, in which case it is
/// a copy. If the database account may not create the owner table, only a store's live silos keep other stores out.
/// </remarks>
/// <param name="table">The membership table, as Orleans uses it.</param>
/// <param name="cluster">The id of the cluster whose store this is.</param>
internal sealed class TableClaim(
    MembershipOptions membership, IMembershipTable table, Guid cluster, StoreSilos silos, TimeProvider time)
{
    private readonly TableOwner _self = new($"{cluster:N}", silos.Text);

    /// <exception cref="ForeignTableException">The table is in use by another store.</exception>
    /// <exception cref="DbException">The database cannot be reached.</exception>
    public async Task TakeAsync(CancellationToken cancellation)
    {
        await table.InitializeMembershipTableAsync(true, cancellation);
        await silos.ResolveAsync();
        TableOwner? owner;
        do
        {
            owner = await ReadAsync(cancellation);
            if (owner == _self) return;
            if (owner is not null && owner.ClusterId != _self.ClusterId && owner.Silos != _self.Silos)
                throw Refusal(owner);
            var others = (await DeadSilos.ReadAsync(table, cancellation)).Where(silo => IsOther(silo, owner)).ToArray();
            var silent = await DeadSilos.FindSilentAsync(table, others, time, cancellation);
            if (silent.Count < others.Length) throw Refusal(owner, [.. others.Except(silent)]);
        }
        while (!await TryWriteAsync(owner, cancellation));
    }

    /// <summary>
    /// Checks ownership again after this node's silo has joined. A copy of the store may have taken the table over
    /// before the silo was visible; any later attempt sees the silo and is refused.
    /// </summary>
    /// <inheritdoc cref="TakeAsync"/>
    public async Task ConfirmAsync(CancellationToken cancellation)
    {
        var owner = await ReadAsync(cancellation);
        if (owner == _self) return;
        if (owner is not null && owner.ClusterId != _self.ClusterId) throw Refusal(owner);
        var others = (await DeadSilos.ReadAsync(table, cancellation)).Where(silo => IsOther(silo, owner)).ToArray();
        if (others.Length > 0) throw Refusal(owner, others);
    }

    /// <summary>
    /// Whether a silo belongs to another store. If the table's owner has another cluster id, all its silos do, even
    /// those with this store's names and addresses.
    /// </summary>
    private bool IsOther(MembershipEntry silo, TableOwner? owner) =>
        (owner is not null && owner.ClusterId != _self.ClusterId) || !silos.Contains(silo);

    private ForeignTableException Refusal(TableOwner? owner, params MembershipEntry[] living)
    {
        var who = owner is null ? "another cluster"
            : owner.ClusterId == _self.ClusterId ? $"a copy of this cluster ({owner.ClusterId})"
            : $"the cluster {owner.ClusterId}";
        var where = owner is not null && living.Length == 0
            ? owner.Silos
            : string.Join(", ", living.Select(silo => $"{silo.SiloAddress.Endpoint}").Order());
        return new(
            $"the membership table in {MembershipSchema.NameOf(membership)} belongs to {who} with silos at {where}."
            + " Change \"membership\" in the cluster file of this cluster to \"quorum\" or to another database; or, if"
            + $" the other cluster no longer exists, delete the table {MembershipQueries.Owner} there");
    }

    private async Task<TableOwner?> ReadAsync(CancellationToken cancellation)
    {
        await using var connection = await MembershipSchema.OpenAsync(membership);
        if (!await MembershipSchema.HasTableAsync(connection, null, MembershipQueries.Owner)) return null;
        await using var command = Command(connection, MembershipQueries.ReadOwner);
        await using var reader = await command.ExecuteReaderAsync(cancellation);
        return await reader.ReadAsync(cancellation) ? new(reader.GetString(0), reader.GetString(1)) : null;
    }

    /// <summary>Records this store as the table's owner, by compare-and-set.</summary>
    /// <returns>False if the owner has changed since it was read.</returns>
    private async Task<bool> TryWriteAsync(TableOwner? before, CancellationToken cancellation)
    {
        await using var connection = await MembershipSchema.OpenAsync(membership);
        if (!await MembershipSchema.HasTableAsync(connection, null, MembershipQueries.Owner)) return true;
        var text = before is null ? MembershipQueries.InsertOwner : MembershipQueries.ReplaceOwner;
        await using var command = Command(connection, text);
        MembershipSchema.Add(command, "@ClusterId", _self.ClusterId);
        MembershipSchema.Add(command, "@Silos", _self.Silos);
        if (before is not null)
        {
            MembershipSchema.Add(command, "@OldClusterId", before.ClusterId);
            MembershipSchema.Add(command, "@OldSilos", before.Silos);
        }
        return await command.ExecuteNonQueryAsync(cancellation) == 1;
    }

    private static DbCommand Command(DbConnection connection, string text)
    {
        var command = connection.CreateCommand();
        command.CommandText = text;
        MembershipSchema.Add(command, "@DeploymentId", ClusterName.Default);
        return command;
    }
}

/// <summary>The store that owns a membership table.</summary>
/// <param name="Silos">The addresses of its silos, as its cluster file has them.</param>
internal sealed record TableOwner(string ClusterId, string Silos);

/// <summary>The membership table is in use by another store: the silo of this node must not join it.</summary>
internal sealed class ForeignTableException(string message) : Exception(message);
