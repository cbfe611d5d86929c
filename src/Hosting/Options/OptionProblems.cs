using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Options;

/// <summary>Collects what is wrong, so that an operator sees everything at the first attempt.</summary>
public sealed class OptionProblems
{
    private readonly List<string> _found = [];

    public IReadOnlyList<string> Found => _found;

    public void Add(string problem) => _found.Add(problem);

    /// <returns>The default if the function finds a problem.</returns>
    public T? Collect<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (StartException e)
        {
            _found.AddRange(e.Problems);
            return default;
        }
    }

    /// <exception cref="StartException">There are problems.</exception>
    public void ThrowIfAny()
    {
        if (_found.Count > 0) throw new StartException(_found);
    }
}
