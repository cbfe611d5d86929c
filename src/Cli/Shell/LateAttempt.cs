namespace OrleansKv.Cli.Shell;

/// <summary>
/// The warning of a command that has succeeded by a retry, if the store cannot stop its first attempt. That attempt may
/// still be held in the network or a proxy, for the five minutes that docs/retries.md assumes at most.
/// </summary>
internal static class LateAttempt
{
    /// <param name="harm">What the attempt could do, as in "undo a later change of this policy".</param>
    public static void Warn(Terminal terminal, string harm, bool json) => Print.Warning(
        terminal,
        $"An earlier attempt got no answer. If it arrives late, it can {harm}. Wait five minutes before such a change.",
        json);
}
