using System.Data.Common;
using Orleans;
using Orleans.Runtime;
using OrleansKv.Grains;
using OrleansKv.Hosting.Options;

namespace OrleansKv.Silo.Membership;

/// <summary>
/// The claim of a store to a membership table in a database. All clusters have the same name in Orleans, so the silos
/// of two stores in one table would form one cluster. The first store wins; the silos of another one do not start.
/// </summary>
/// <remarks>
/// A store that was recovered has a new cluster id at the same addresses, and one whose addresses were changed has the
/// old id at new ones. It takes the table over unless silos of the other one live: then it is a copy. If the
/// account may not create the table of the claim, only the living silos of a store keep another one out.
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
    /// Called when the silo of this node is in the table: a copy of the store that took the table over before did not
    /// see it, and one that tries to later does.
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

    /// <summary>An owner at the same addresses has the same silos as this store, by name and address.</summary>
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

    /// <returns>False if another store has written since.</returns>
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

/// <param name="Silos">The addresses of its silos, as its cluster file has them.</param>
internal sealed record TableOwner(string ClusterId, string Silos);

/// <summary>The membership table is in use by another store: the silo of this node must not join it.</summary>
internal sealed class ForeignTableException(string message) : Exception(message);
