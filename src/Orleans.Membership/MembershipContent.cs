using System.Text.Json.Serialization;
using Orleans;
using Orleans.Runtime;

namespace OrleansKv.Providers.Membership;

/// <summary>The value of the key with the membership table, as JSON.</summary>
/// <param name="Version">Orleans' version of the table: every change of a row increases it, heartbeats do not.</param>
internal sealed record MembershipContent(int Version, IReadOnlyList<SiloRow> Silos)
{
    public static readonly MembershipContent Empty = new(0, []);

    public SiloRow? Find(SiloAddress silo)
    {
        var address = silo.ToParsableString();
        return Silos.FirstOrDefault(row => row.Address == address);
    }

    /// <summary>
    /// Leaves out the rows and votes of silos whose clocks were past 2089. Their generations are negative, and Orleans
    /// cannot parse such an address, so no silo could ever read the table again.
    /// </summary>
    public MembershipContent Readable()
    {
        var rows = Silos.Where(row => IsValid(row.Address))
            .Select(row => row with { Suspects = [.. row.Suspects.Where(vote => IsValid(vote.By))] });
        return this with { Silos = [.. rows] };

        static bool IsValid(string address) => !address.Contains("@-", StringComparison.Ordinal);
    }

    /// <summary>Inserts or replaces a row.</summary>
    public MembershipContent With(SiloRow row, int version) =>
        new(version, [.. Silos.Where(other => other.Address != row.Address), row]);

    /// <summary>
    /// Removes rows. Also raises the version, because Orleans expects it to change whenever the ETag does.
    /// </summary>
    public MembershipContent Without(IReadOnlySet<SiloAddress> silos) =>
        new(Version + 1, [.. Silos.Where(row => !silos.Contains(SiloAddress.FromParsableString(row.Address)))]);
}

/// <summary>A silo's row in the membership table.</summary>
/// <param name="ETag">The version of the table that changed the row last.</param>
internal sealed record SiloRow(
    string Address, string ETag, SiloStatus Status, string Name, string Host, int ProxyPort, DateTime StartTime,
    DateTime IAmAliveTime, IReadOnlyList<SuspectVote> Suspects)
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public SiloRole? Role { get; init; }

    public static SiloRow Of(MembershipEntry entry, int version) => new(
        entry.SiloAddress.ToParsableString(), $"{version}", entry.Status, entry.SiloName, entry.HostName,
        entry.ProxyPort, entry.StartTime, entry.IAmAliveTime,
        [.. (entry.SuspectTimes ?? []).Select(vote => new SuspectVote(vote.Item1.ToParsableString(), vote.Item2))]);

    public MembershipEntry ToEntry() => new()
    {
        SiloAddress = SiloAddress.FromParsableString(Address),
        Status = Status,
        SiloName = Name,
        HostName = Host,
        ProxyPort = ProxyPort,
        RoleName = Role?.Name,
        UpdateZone = Role?.UpdateZone ?? 0,
        FaultZone = Role?.FaultZone ?? 0,
        StartTime = StartTime,
        IAmAliveTime = IAmAliveTime,
        SuspectTimes = [.. Suspects.Select(vote => Tuple.Create(SiloAddress.FromParsableString(vote.By), vote.At))],
    };
}

/// <summary>One silo's vote that another silo is dead.</summary>
internal sealed record SuspectVote(string By, DateTime At);

/// <summary>Where a silo is deployed. Orleans only shows it.</summary>
internal sealed record SiloRole(string? Name, int UpdateZone, int FaultZone);

/// <summary>
/// The time of the latest heartbeat from a silo address, and the generation of the silo that wrote it.
/// </summary>
internal sealed record SiloHeartbeat(int Generation, DateTime At);
