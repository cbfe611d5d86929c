using Microsoft.Extensions.Logging;

namespace OrleansKv.Processes;

/// <summary>A provider that sends all categories to one logger.</summary>
internal sealed class OneLog(ILogger log) : ILoggerProvider
{
    public ILogger CreateLogger(string categoryName) => log;

    public void Dispose()
    {
    }
}
