using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OrleansKv.TestingHost.Faults;

/// <summary>Passes the writes that arrive at a node's HTTP port through the <see cref="WriteFaults"/>.</summary>
internal sealed class HttpFaults(WriteFaults faults) : IStartupFilter
{
    private const string Refusal = $$"""{"type":"urn:orleanskv:internal","detail":"{{WriteFaults.RefusalText}}"}""";

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app => next(app.Use(HandleAsync));

    private async Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        if (context.Request.Method is not ("PUT" or "POST" or "DELETE"))
        {
            await next(context);
            return;
        }
        var request = await HttpWrite.ReadAsync(context.Request);
        using var answer = new MemoryStream();
        switch (await faults.RunAsync(request.Write, ServeAsync))
        {
            case Delivery.Answer when answer.Length > 0:
                await context.Response.Body.WriteAsync(answer.ToArray());
                break;
            case Delivery.Nothing:
                context.Abort();
                break;
            case Delivery.Refusal:
                context.Response.StatusCode = StatusCodes.Status500InternalServerError;
                context.Response.ContentType = "application/problem+json";
                await context.Response.WriteAsync(Refusal);
                break;
        }

        async Task<ServedWrite> ServeAsync()
        {
            await BufferAnswerAsync(context, next, answer);
            var isSuccess = context.Response.StatusCode < 300 && !context.RequestAborted.IsCancellationRequested;
            if (request.Write.IsClaim && answer.Length == 0) return new([], []);
            return isSuccess ? new(request.ChangedBy(answer.ToArray()), request.Write.Keys) : new([], []);
        }
    }

    private static async Task BufferAnswerAsync(HttpContext context, RequestDelegate next, Stream answer)
    {
        var connection = context.Features.GetRequiredFeature<IHttpResponseBodyFeature>();
        var buffer = new StreamResponseBodyFeature(answer);
        context.Features.Set<IHttpResponseBodyFeature>(buffer);
        try
        {
            await next(context);
            await buffer.CompleteAsync();
        }
        finally
        {
            context.Features.Set(connection);
        }
    }
}
