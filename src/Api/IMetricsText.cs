using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api;

/// <summary>
/// Writes the node's metrics as Prometheus text. The host registers this service unless metrics are turned off.
/// </summary>
internal interface IMetricsText
{
    /// <summary>
    /// Answers with all current values, in the text format of Prometheus. One answer at a time is written.
    /// </summary>
    Task WriteAsync(HttpContext context);
}
