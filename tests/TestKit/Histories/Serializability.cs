namespace OrleansKv.TestKit.Histories;

/// <summary>
/// Strict serializability: searches for one order of all requests that keeps their order in time and explains all that
/// they read. It is the search of Wing and Gong with Lowe's memory of visited states, on all keys together.
/// </summary>
public sealed class Serializability
{
    private readonly Transcribed[] _required;
    private readonly Transcribed[] _optional;
    private readonly HashSet<Transcribed> _done = [];
    private readonly Dictionary<string, string?> _state = [];
    private readonly Dictionary<object, long> _codes = [];
    private readonly Random _random = new(1);

    /// <summary>
    /// The hash of the requests that are done and of the state: the exclusive or of a random code for each.
    /// </summary>
    private long _hash;

    /// <summary>The required requests before this index are done.</summary>
    private int _first;

    private Serializability(IReadOnlyCollection<Transcribed> history)
    {
        _required = [.. history.Where(request => !request.IsOptional).OrderBy(request => request.Invoked)];
        var seen = history.SelectMany(request => request.Reads).Select(read => (read.Key, read.Value)).ToHashSet();
        var vague = history.SelectMany(request => request.Excluded.Keys).ToHashSet();
        // If no request has seen any of its values, the others are explained without it as well.
        _optional = [.. history.Where(request => request.IsOptional && request.Writes.Any(write =>
            write.Value is null || vague.Contains(write.Key) || seen.Contains((write.Key, write.Value))))];
    }

    /// <param name="history">
    /// Without the requests that were definitely not applied. All keys begin without a value.
    /// </param>
    /// <param name="budget">The most states to visit.</param>
    /// <returns>
    /// Whether it holds, null if the budget ran out; if not, the first request that no order reaches.
    /// </returns>
    public static (bool? Holds, Transcribed? Unexplained) Check(
        IReadOnlyCollection<Transcribed> history, int budget = 1_000_000)
    {
        var readers = (
            from request in history
            where !request.IsOptional
            from key in request.ExpiresAt.Keys
            orderby request.Returned
            select (Value: (key, request.Reads[key]), Request: request)).ToLookup(r => r.Value, r => r.Request);
        var all = history.ToList();
        foreach (var writer in history)
            foreach (var (key, value) in writer.Writes.Where(write => write.Value is not null))
            {
                var appliedBy = readers[(key, value)].Append(writer).Min(request => request.Returned);
                var expiry = writer.TimesToLive.GetValueOrDefault(key)?.Between(writer.Invoked, appliedBy);
                foreach (var reader in readers[(key, value)])
                {
                    if (!Expiry.AllowsRead(expiry, reader.Invoked, reader.ExpiresAt[key])) return (false, reader);
                    expiry = expiry?.Exactly(reader.ExpiresAt[key]);
                }

                // An expiry acts like an unanswered delete of this very value, sent when the value is due.
                if (expiry is null) continue;
                all.Add(new(expiry.DueAt) { Reads = { [key] = value }, Writes = { [key] = null } });
            }
        return new Serializability(all).Search(budget);
    }

    private (bool?, Transcribed?) Search(int budget)
    {
        var (visited, path, furthest) = (new HashSet<long>(), new Stack<Move>(), 0);
        var choices = Choices();
        while (_first < _required.Length)
        {
            if (visited.Count > budget) return (null, null);
            if (choices.TryDequeue(out var next))
            {
                path.Push(Do(next, choices));
                choices = visited.Add(_hash) ? Choices() : [];
                furthest = Math.Max(furthest, _first);
            }
            else if (path.TryPop(out var last)) choices = Undo(last);
            else return (false, _required[furthest]);
        }
        return (true, null);
    }

    /// <summary>What may come next. A request that fits and writes nothing can always come first.</summary>
    private Queue<Transcribed> Choices()
    {
        var (choices, end) = (new Queue<Transcribed>(), long.MaxValue);
        for (var i = _first; i < _required.Length && _required[i].Invoked <= end; i++)
        {
            var request = _required[i];
            if (_done.Contains(request)) continue;
            end = Math.Min(end, request.Returned);
            if (!Fits(request)) continue;
            if (request.Writes.Count == 0) return new([request]);
            choices.Enqueue(request);
        }
        foreach (var request in _optional)
            if (request.Invoked <= end && !_done.Contains(request) && Fits(request)
                && request.Writes.Any(write => ValueOf(write.Key) != write.Value))
                choices.Enqueue(request);
        return choices;
    }

    private bool Fits(Transcribed request) => request.Reads.All(read => ValueOf(read.Key) == read.Value)
        && request.Excluded.All(read => ValueOf(read.Key) != read.Value);

    private Move Do(Transcribed request, Queue<Transcribed> others)
    {
        var move = new Move(request, others, _first, [.. request.Writes.Keys.Select(key => (key, ValueOf(key)))]);
        _done.Add(request);
        _hash ^= CodeOf(request);
        foreach (var (key, value) in request.Writes) Set(key, value);
        while (_first < _required.Length && _done.Contains(_required[_first])) _first++;
        return move;
    }

    private Queue<Transcribed> Undo(Move move)
    {
        _done.Remove(move.Request);
        _hash ^= CodeOf(move.Request);
        foreach (var (key, value) in move.Before) Set(key, value);
        _first = move.First;
        return move.Others;
    }

    private string? ValueOf(string key) => _state.GetValueOrDefault(key);

    private void Set(string key, string? value)
    {
        _hash ^= CodeOf((key, ValueOf(key))) ^ CodeOf((key, value));
        _state[key] = value;
    }

    private long CodeOf(object part) =>
        _codes.TryGetValue(part, out var code) ? code : _codes[part] = _random.NextInt64();

    private sealed record Move(Transcribed Request, Queue<Transcribed> Others, int First, (string, string?)[] Before);
}
