using OrleansKv.Api;

namespace OrleansKv.TestKit.Memory;

/// <summary>Records what an operator asks for, and refuses when the test says so.</summary>
internal sealed class ScriptedControl : IClusterControl
{
    public List<NodeId> Replaced { get; } = [];

    /// <summary>Such as "+D,E -A", or "cancel".</summary>
    public List<string> Changes { get; } = [];

    /// <summary>The rates of verifications.</summary>
    public List<long> Verified { get; } = [];

    public string? Refusal { get; set; }

    /// <summary>Whether a refused change of the voters may still take effect.</summary>
    public bool IsUndecided { get; set; }

    public bool IsBroken { get; init; }

    private ControlFailure? Failure => Refusal is null ? null : new(Refusal, IsUndecided);

    public Task<ControlFailure?> ReplaceDiskAsync(NodeId node)
    {
        if (IsBroken) throw new InvalidOperationException("a bug");
        Replaced.Add(node);
        return Task.FromResult(Failure);
    }

    public Task<ControlFailure?> ChangeNodesAsync(IReadOnlyCollection<NodeId> add, IReadOnlyCollection<NodeId> remove)
    {
        Changes.Add($"+{string.Join(',', add)} -{string.Join(',', remove)}");
        return Task.FromResult(Failure);
    }

    public Task<ControlFailure?> CancelChangeAsync()
    {
        Changes.Add("cancel");
        return Task.FromResult(Failure);
    }

    public string? Verify(long bytesPerSecond)
    {
        if (IsBroken) throw new InvalidOperationException("a bug");
        Verified.Add(bytesPerSecond);
        return Refusal;
    }
}
