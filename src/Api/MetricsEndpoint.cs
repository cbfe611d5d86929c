namespace OrleansKv.Api;

/// <summary>Handles GET /_/metrics, which serves the node's metrics to Prometheus.</summary>
internal sealed class MetricsEndpoint(IMetricsText? metrics = null)
{
    public async ValueTask<Problem?> AnswerAsync(ApiRequest request)
    {
        var context = request.Context;
        if (metrics is null) return Problems.NoMetrics();
        // Buffer the text: only one scrape is written at a time, and a slow client must not hold up the next.
        var (text, body) = (new MemoryStream(), context.Response.Body);
        context.Response.Body = text;
        try
        {
            await metrics.WriteAsync(context);
        }
        finally
        {
            context.Response.Body = body;
        }
        await SlowClients.SendAsync(context, text.GetBuffer().AsMemory(0, (int)text.Length));
        return null;
    }
}
