using OrleansKv;

namespace Shop;

/// <summary>Builds the service. The addresses of the store are in appsettings.json.</summary>
public static class ShopApp
{
    public static WebApplication Build(params string[] args)
    {
        var builder = WebApplication.CreateSlimBuilder(args);
        var settings = builder.Configuration;

        // First the shop's own Orleans cluster, then the client of the store.
        builder.UseOrleans(silo => silo.UseLocalhostClustering(settings.GetValue("SiloPort", 11111), gatewayPort: 0));
        builder.Services.AddOrleansKvGrainClient(settings.GetSection("OrleansKv"));

        var app = builder.Build();
        var grains = app.Services.GetRequiredService<IGrainFactory>();
        var product = app.MapGroup("/{tenant:alpha}/products/{name:alpha}").AddEndpointFilter(ServeTenantAsync);
        product.MapGet("", (string name) => grains.GetGrain<IProduct>(name).CountAsync());
        product.MapPost("deliveries", (string name, uint count) => grains.GetGrain<IProduct>(name).DeliverAsync(count));
        product.MapPut("orders/{order:long}", async (string name, long order, uint count) =>
            await grains.GetGrain<IProduct>(name).SellAsync(order, count)
                ? Results.NoContent()
                : Results.Problem("Too few are in stock.", statusCode: StatusCodes.Status409Conflict));
        return app;
    }

    private static async ValueTask<object?> ServeTenantAsync(
        EndpointFilterInvocationContext call, EndpointFilterDelegate next)
    {
        // A real service takes the tenant from the signed-in user.
        Tenant.Current = new($"{call.HttpContext.GetRouteValue("tenant")}");
        try
        {
            return await next(call);
        }
        catch (OutcomeUnknownException e)
        {
            return Results.Problem(e.Message, statusCode: StatusCodes.Status504GatewayTimeout);
        }
        catch (KeyValueException e) when (e is ChangeNotAppliedException or StoreUnavailableException)
        {
            return Results.Problem(e.Message, statusCode: StatusCodes.Status503ServiceUnavailable);
        }
    }
}
