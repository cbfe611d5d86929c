using Microsoft.Extensions.Hosting;

namespace OrleansKv.Providers;

/// <summary>
/// Lets a process end normally if it is asked to stop while its silo waits for the store. The host has no other way to
/// abandon a start than a cancellation, which <c>RunAsync</c> passes on; unhandled, it would abort the process.
/// </summary>
/// <remarks>A program that catches the exception is not affected.</remarks>
internal static class InterruptedStart
{
    public static void Watch(IHostApplicationLifetime life) => life.ApplicationStopping.Register(() =>
    {
        if (life.ApplicationStarted.IsCancellationRequested) return;
        AppDomain.CurrentDomain.UnhandledException -= ExitIfCanceled;
        AppDomain.CurrentDomain.UnhandledException += ExitIfCanceled;
    });

    private static void ExitIfCanceled(object sender, UnhandledExceptionEventArgs unhandled)
    {
#pragma warning disable RS0030 // the process is ending already: this only replaces the abort
        if (IsCancellation(unhandled.ExceptionObject)) Environment.Exit(Environment.ExitCode);
#pragma warning restore RS0030
    }

    private static bool IsCancellation(object error) => error is AggregateException all
        ? all.InnerExceptions.All(IsCancellation)
        : error is OperationCanceledException or OrleansLifecycleCanceledException;
}
