namespace OrleansKv.Simulation;

/// <summary>
/// The switch for the checks that look at disks and at messages between nodes. A negative control turns them off to
/// show what the model finds in the clients' answers alone. It does so only in its own copy of this assembly.
/// </summary>
internal static class InnerChecks
{
    public static bool AreOff { get; set; }

    /// <exception cref="Violation">The checks are on.</exception>
    public static void Fail(Key? key, string message)
    {
        if (!AreOff) throw new Violation(key, message);
    }
}
