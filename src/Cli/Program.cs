using OrleansKv.Cli.Store;

namespace OrleansKv.Cli;

internal static class Program
{
    // Not async: that would cost the quick way a part of what it saves.
    private static Task<int> Main(string[] arguments)
    {
        var terminal = Terminal.OfProcess();
        if (arguments is [Locks.LockGuard.Argument]) return Locks.LockGuard.RunAsync(terminal);
        return QuickGet.Run(arguments, terminal) is { } code
            ? Task.FromResult(code)
            : RunAsync(arguments, terminal);
    }

    private static async Task<int> RunAsync(string[] arguments, Terminal terminal)
    {
        using var interrupts = terminal.Interrupts;
        interrupts.Listen();
        return await App.RunAsync(arguments, terminal);
    }
}
