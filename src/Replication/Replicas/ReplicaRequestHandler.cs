using System.Diagnostics;
using OrleansKv.Consensus;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Replicas;

/// <summary>Answers requests to a replica, from its own node and from peers.</summary>
internal static class ReplicaRequestHandler
{
    /// <summary>
    /// The most keys whose ballots are read on the caller's thread. If they are in memory, that is faster than waking
    /// another thread.
    /// </summary>
    private const int FewKeys = 16;

    private static readonly PeerReply DiskTooSlow = PeerReply.From(Replica.DiskTooSlow);

    public static void Answer(Replica replica, PeerRequest.Protocol request, IReplyReceiver receiver)
    {
        replica.Served++;
        replica.Handle(
            request.Request, request.ConfigurationEpoch,
            request.Trace is null ? receiver : Traced(replica, request, receiver));
    }

    /// <summary>Answers any request, and never waits for the disk on the caller's thread (rule R158).</summary>
    public static void Answer(Replica replica, PeerRequest request, Action<PeerReply> reply)
    {
        if (MayReadDisk(replica, request))
            replica.Scans.Run(
                answer => AnswerOnThisThread(replica, request, answer), DiskTooSlow, reply,
                IsOfOperation(request) ? replica.MaxScanDelay : null);
        else
            AnswerOnThisThread(replica, request, reply);
    }

    /// <summary>Whether a request belongs to a listing or a transaction, which ends at its deadline.</summary>
    private static bool IsOfOperation(PeerRequest request) =>
        request is PeerRequest.Page { Snapshot: 0 } or PeerRequest.Rows or PeerRequest.Ballots or PeerRequest.Count;

    private static bool MayReadDisk(Replica replica, PeerRequest request) => request switch
    {
        PeerRequest.Protocol or PeerRequest.Accepts or PeerRequest.Recall or PeerRequest.Renew => false,
        // A transaction that reads a few keys in memory must not queue behind listings.
        PeerRequest.Ballots { Keys: { Count: <= FewKeys } keys } => keys.Any(replica.Rows.IsCold),
        _ => true,
    };

    private static void AnswerOnThisThread(Replica replica, PeerRequest request, Action<PeerReply> reply)
    {
        switch (request)
        {
            case PeerRequest.Protocol m:
                Answer(replica, m, new ReplyCallback(answer => reply(PeerReply.From(answer))));
                break;
            case PeerRequest.Accepts m:
                replica.Served += m.All.Count;
                replica.HandleAll(m.All, m.ConfigurationEpoch, replies => reply(new PeerReply.Accepts(replies)));
                break;
            case PeerRequest.Recall m:
                reply(new PeerReply.Recalled(replica.DroppedIds.Recall(m.Query)));
                break;
            case PeerRequest.Changes m:
                reply(ReadInConfiguration(replica, m, store => PeerReply.Changes.Of(store, m)));
                break;
            case PeerRequest.Entries m:
                reply(ReadInConfiguration(replica, m, store => HandoverScan.Entries(store, m.Keys)));
                break;
            case PeerRequest.Highest m:
                reply(ReadInConfiguration(replica, m, HandoverScan.Highest));
                break;
            case PeerRequest.HandOver m:
                Sealed(replica, m, m.Seal, store => HandoverScan.Page(store, m), reply);
                break;
            case PeerRequest.Heads { Seal: { } seal } m:
                Sealed(replica, m, seal, store => HandoverScan.Heads(store, m), reply);
                break;
            case PeerRequest.Heads m:
                reply(ReadInConfiguration(replica, m, store => HandoverScan.Heads(store, m)));
                break;
            case PeerRequest.Copy m:
                reply(ReadInConfiguration(replica, m, store => HandoverScan.Copy(store, m)));
                break;
            case PeerRequest.Scan m:
                reply(ReadInConfiguration(replica, m, store => new PeerReply.Scan(Scan(store, m))));
                break;
            case PeerRequest.Rows m:
                reply(ReadInConfiguration(replica, m, store => Rows(store, replica.Runs, m)));
                break;
            case PeerRequest.Ballots m:
                reply(ReadInConfiguration(replica, m, store => ReplicaScan.Ballots(store, m.Keys)));
                break;
            case PeerRequest.Page { Snapshot: 0 } m:
                reply(ReadInConfiguration(replica, m, store => Current(store, replica.Runs, m)));
                break;
            case PeerRequest.Page m:
                reply(replica.Snapshots.Read(m));
                break;
            case PeerRequest.Block m:
                reply(replica.Snapshots.Read(m));
                break;
            case PeerRequest.Count m:
                reply(ReadInConfiguration(
                    replica, m, store => ReplicaScan.Count(keys => Rows(store, replica.Runs, keys), m)));
                break;
            case PeerRequest.Census m:
                reply(ReadInConfiguration(replica, m, store => ReplicaScan.Census(store, replica.Runs, m.Keys.Span)));
                break;
            case PeerRequest.Release m:
                replica.Snapshots.Release(m.Id);
                reply(new PeerReply.Snapshot(null));
                break;
            case PeerRequest.Renew m:
                replica.Snapshots.Renew(m);
                reply(new PeerReply.Snapshot(null));
                break;
            case PeerRequest.Digest m:
                reply(ReadInConfiguration(
                    replica, m, store => new PeerReply.Digest(store.State.Epoch, store.Digest(m.After, m.UpTo))));
                break;
            case PeerRequest.Copies m:
                reply(ReadInConfiguration(replica, m, store => Copies(store, m.Keys)));
                break;
            default:
                throw new InvalidOperationException($"{request.GetType().Name} is not a request to a replica.");
        }
    }

    /// <summary>
    /// Wraps a receiver in a tracing span that lasts from the request to its reply, and so includes the sync.
    /// </summary>
    private static ReplyCallback Traced(Replica replica, PeerRequest.Protocol request, IReplyReceiver receiver)
    {
        var name = NodeTraces.NameOf(request.Request);
        var span = NodeTraces.Begin(name, ActivityKind.Server, request.Trace, replica.Node);
        Action<Reply> reply = answer => receiver.Receive(replica.Node, answer);
        return new(span?.EndingWith(reply) ?? reply);
    }

    /// <summary>
    /// Stores a handover's seal, which is a promise for every key, and then reads a page. In the other order, an older
    /// proposal could change a row after it was read (rule R75). Only the first page waits for a commit.
    /// </summary>
    private static void Sealed(
        Replica replica, PeerRequest m, Request.Seal seal, Func<IAcceptorStore, PeerReply> read,
        Action<PeerReply> reply)
    {
        var state = replica.Store.State;
        if (Acceptor.On(state, null, seal).State == state) Read();
        else
            replica.Handle(seal, m.ConfigurationEpoch, answer =>
            {
                if (answer is Reply.CurrentEpoch) Read();
                else reply(PeerReply.From(answer));
            });

        void Read()
        {
            var page = ReadInConfiguration(replica, m, read);
            var epoch = replica.Store.State.Epoch; // last: rows may be missing because of a clear that came meanwhile
            reply(epoch > seal.Epoch ? PeerReply.From(new Reply.StaleEpoch(epoch)) : page);
        }
    }

    private static PeerReply.Rows Rows(IAcceptorStore store, DeletedRuns runs, PeerRequest.Rows m)
    {
        var page = ReplicaScan.Rows(store, runs, m);
        Hint(runs, page.Keys);
        return page;
    }

    private static PeerReply.Page Current(IAcceptorStore store, DeletedRuns runs, PeerRequest.Page m)
    {
        var page = ReplicaPage.Read(store, runs, m);
        Hint(runs, page.Keys.Select(row => new ScannedKey(row.Key, row.HasValue)));
        // A few deleted keys with large histories can fill a page, so look for a run there too.
        if (m.SkipsHistories && page is { End: not null, Keys: [.., { HasValue: false } last] }) runs.Hint(last.Key);
        return page;
    }

    /// <summary>
    /// Reports consecutive deleted keys in a page as candidates for a run that scans can skip. That is how runs are
    /// found again after a restart.
    /// </summary>
    private static void Hint(DeletedRuns runs, IEnumerable<ScannedKey> rows)
    {
        var deleted = 0;
        foreach (var row in rows)
            if ((deleted = row.HasValue ? 0 : deleted + 1) == runs.ShortestRun)
                runs.Hint(row.Key);
    }

    /// <summary>
    /// Reads a page of keys. System keys are left out, unless the prefix selects only system keys (rule R51).
    /// </summary>
    private static IReadOnlyList<Key> Scan(IAcceptorStore store, PeerRequest.Scan m)
    {
        var page = store.Scan(m.Prefix, m.After, m.Limit);
        if (m.Prefix.StartsWith(Key.SystemPrefix, StringComparison.Ordinal) || !page.Any(key => key.IsSystem))
            return page;
        var found = new List<Key>();
        while (true)
        {
            found.AddRange(page.Where(key => !key.IsSystem).Take(m.Limit - found.Count));
            if (found.Count == m.Limit || page.Count == 0) return found;
            page = store.Scan(m.Prefix, page[^1].Text, Limits.PageKeys);
        }
    }

    private static PeerReply ReadInConfiguration(
        Replica replica, PeerRequest request, Func<IAcceptorStore, PeerReply> read)
    {
        var page = replica.TryRead(read) ?? new PeerReply.Unreachable("The replica has stopped.");

        // Checked after the read, because the voters may change during it. The sender would then count the page toward
        // a majority of the wrong voters (rule R45).
        return replica.Store.ConfigurationEpoch == request.ConfigurationEpoch
            ? page
            : new PeerReply.Unreachable("The replica is in another configuration of the cluster.");
    }

    /// <summary>
    /// Reads this replica's state of some keys, for a comparison of replicas. The catch-up positions are read first, so
    /// that the rows are at least that recent (rule R53). Starts over if a clear happens meanwhile.
    /// </summary>
    private static PeerReply.Copies Copies(IAcceptorStore store, IReadOnlyList<Key> keys)
    {
        while (true)
        {
            var epoch = store.State.Epoch;
            var examined = store.Configuration is { } configuration
                ? configuration.Voters.ToDictionary(
                    voter => voter.Node, voter => store.Progress(voter.Node, voter.DiskId))
                : [];
            var held = keys.Select(store.ReadCopy).ToArray();
            if (store.State.Epoch != epoch || held.Any(copy => copy.Epoch > epoch)) continue;
            var current = keys.Zip(held, (key, copy) => copy.Epoch == ClearEpochs.Visible(key, epoch) ? copy : default);
            return new(epoch, examined, [.. current]);
        }
    }
}
