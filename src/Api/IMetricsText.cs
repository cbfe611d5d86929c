using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api;

/// <summary>The metrics of the node. The host registers it, unless they are turned off.</summary>
public interface IMetricsText
{
    /// <summary>
    /// Answers with all current values, in the text format of Prometheus. One answer at a time is written.
    /// </summary>
    Task WriteAsync(HttpContext context);
}
