using System.Text.Json;
using System.Text.Json.Serialization;

namespace OrleansKv;

/// <summary>
/// What restores have left in a cluster, apart from its keys: the restores in progress, the ids of the restored data,
/// and the floors of sequences (rules R175 to R177). Immutable; every node holds a copy.
/// </summary>
/// <param name="DataIds">The ids that are accepted besides the cluster's own, the preferred one first.</param>
/// <param name="SequenceFloors">
/// For each restored application, the number above which its sequences continue. An empty name stands for all keys.
/// </param>
/// <param name="Ended">The last restores that have ended, the oldest first, to recognize their late requests.</param>
internal sealed record RestoreState(
    IReadOnlyList<UnfinishedRestore> Unfinished, IReadOnlyList<DataId> DataIds,
    IReadOnlyDictionary<string, long> SequenceFloors, IReadOnlyList<EndedRestore> Ended)
{
    /// <summary>The bound of each list. The state is part of one value, and nodes search it for requests.</summary>
    private const int MaxItems = 256;

    public static readonly RestoreState Empty = new([], [], new Dictionary<string, long>(), []);

    [JsonIgnore]
    public bool IsEmpty => Unfinished.Count + DataIds.Count + SequenceFloors.Count + Ended.Count == 0;

    /// <summary>The state of a new cluster that has loaded a backup.</summary>
    public static RestoreState Loaded(IReadOnlyList<DataId> ids, long floor) =>
        Empty with { DataIds = ids, SequenceFloors = Empty.FloorsWith(null, floor) };

    /// <exception cref="FormatException">The bytes are not such a state.</exception>
    public static RestoreState Read(ReadOnlySpan<byte> json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, RestoreStateJson.Default.RestoreState) ?? throw new JsonException();
        }
        catch (JsonException e)
        {
            throw new FormatException("the record of restores is not valid", e);
        }
    }

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, RestoreStateJson.Default.RestoreState);

    /// <summary>Finds the restore that blocks writes to an application, or to the ordinary keys if null.</summary>
    public UnfinishedRestore? Blocking(string? application) =>
        Unfinished.FirstOrDefault(restore => restore.Blocked.Contains(application ?? ""));

    /// <summary>
    /// Why a client cannot write a stored key now; null if it can. Running silos may still write their membership,
    /// which is never restored.
    /// </summary>
    public Outcome.NotApplied? RefusalOfWrite(Key stored) =>
        Unfinished.Count == 0 || stored.IsClusterMetadata || Applications.IsTransient(stored)
        || Blocking(Applications.NameOf(stored)) is not { } restore
            ? null
            : new(restore.Describe());

    public bool Accepts(Guid id, string? application)
    {
        for (var i = 0; i < DataIds.Count; i++)
            if (DataIds[i].Id == id && DataIds[i].Covers(application))
                return true;
        return false;
    }

    /// <summary>The id that a new client should remember; null for the cluster's own.</summary>
    public Guid? PreferredId(string? application) => DataIds.FirstOrDefault(id => id.Covers(application))?.Id;

    /// <summary>The number that a sequence's next position must exceed.</summary>
    public long FloorOfSequences(string? application) =>
        Math.Max(SequenceFloors.GetValueOrDefault(""), SequenceFloors.GetValueOrDefault(application ?? ""));

    /// <summary>The part of the state that a backup carries: every id that its cluster accepts for its keys.</summary>
    /// <returns>An empty state if that is only the cluster's id, which the file's header has.</returns>
    public RestoreState ForBackup(Guid clusterId, string? application)
    {
        DataId[] ids = [.. DataIds, new(clusterId)];
        if (application is not null) return Empty with { DataIds = Bounded(DataId.Of(application, ids)) };
        return DataIds.Count == 0 ? Empty : Empty with { DataIds = Bounded(ids) };
    }

    /// <summary>Begins a restore. A repeated request changes nothing, even after that restore has ended.</summary>
    /// <returns>The new state, and the reason if the restore cannot begin.</returns>
    public (RestoreState State, string? Refusal) Begin(UnfinishedRestore restore)
    {
        if (Unfinished.Any(one => one.Id == restore.Id)) return (this, null);
        if (Ended.Any(one => one.Id == restore.Id)) return (this, "This restore has already ended.");
        if (Unfinished.FirstOrDefault(Overlaps) is { } other) return (this, other.Describe());
        if (Unfinished.Count == MaxItems) return (this, "Too many restores are unfinished: resume or abandon some.");
        var floors = FloorsWith(restore.Application, restore.Floor);
        return (this with { Unfinished = [.. Unfinished, restore], SequenceFloors = floors }, null);

        bool Overlaps(UnfinishedRestore one) =>
            one.Application is null || restore.Application is null || one.Application == restore.Application;
    }

    /// <summary>Ends a restore. Only one that is finished makes the cluster accept the ids of its data.</summary>
    /// <returns>The new state, and the reason if the restore cannot end in this way.</returns>
    public (RestoreState State, string? Refusal) End(Guid id, string? application, bool isFinished)
    {
        if (Ended.FirstOrDefault(one => one.Id == id) is { } ended)
            return (this, ended.IsFinished == isFinished ? null : WhyNotRunning(id));
        if (Unfinished.FirstOrDefault(one => one.Id == id && one.Application == application) is not { } restore)
            return (this, WhyNotRunning(id));
        return (this with
        {
            Unfinished = [.. Unfinished.Where(one => one.Id != id)],
            DataIds = isFinished ? Bounded(restore.DataIds.Concat(DataIds)) : DataIds,
            Ended = [.. Ended.TakeLast(MaxItems - 1), new(id, isFinished)],
        }, null);
    }

    /// <summary>Explains the rejection of a request that names a restore which is not in progress.</summary>
    public string WhyNotRunning(Guid id) => Ended.FirstOrDefault(one => one.Id == id) is { } ended
        ? $"This restore {(ended.IsFinished ? "has already finished" : "was abandoned")}."
        : "No such restore is in progress.";

    /// <summary>Removes duplicates, and drops ids from the middle of a list that is too long.</summary>
    private static DataId[] Bounded(IEnumerable<DataId> ids)
    {
        DataId[] all = [.. ids.DistinctBy(id => (id.Id, id.Application, string.Join('/', id.Except ?? [])))];
        return all.Length <= MaxItems ? all : [.. all[..(MaxItems / 2)], .. all[^(MaxItems / 2)..]];
    }

    /// <summary>Raises a floor. If there are too many, the highest one applies to all keys.</summary>
    private Dictionary<string, long> FloorsWith(string? application, long floor) =>
        application is null || SequenceFloors.Count == MaxItems
            ? new() { [""] = SequenceFloors.Values.Append(floor).Max() }
            : new(SequenceFloors) { [application] = Math.Max(floor, SequenceFloors.GetValueOrDefault(application)) };
}

/// <summary>A restore that was finished or abandoned.</summary>
internal sealed record EndedRestore(Guid Id, bool IsFinished);

[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(RestoreState))]
internal sealed partial class RestoreStateJson : JsonSerializerContext;
