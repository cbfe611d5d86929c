namespace OrleansKv.Grains;

/// <summary>
/// Intercepts each change of a shared message, because Orleans' call filters see only the message as a whole. The test
/// cluster injects its faults here.
/// </summary>
internal interface ISharedChangeFilter
{
    /// <param name="serve">Carries out the change.</param>
    Task<KeyWrite> InvokeAsync(string key, KeyChange change, Func<Task<KeyWrite>> serve);
}
