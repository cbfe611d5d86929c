using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using OrleansKv.Client.Retrying;
using OrleansKv.Grains;

namespace OrleansKv.Client;

/// <summary>
/// A call filter that retries direct calls to <see cref="IKeyGrain"/> and <see cref="IStoreGrain"/> as
/// <see cref="IKeyValueClient"/> does. Calls to a key grain are routed through a gateway's store grain, whose node
/// fails over if the key's owner is down. Orleans itself would wait for that owner.
/// </summary>
internal sealed class GrainRetries(IServiceProvider services) : IOutgoingGrainCallFilter
{
    private readonly StoreManifest _manifest = services.GetRequiredService<StoreManifest>();

    /// <summary>
    /// Whether this Orleans client connects to the store. A program may use UseGateways for its own cluster.
    /// </summary>
    private readonly bool _isOfStore =
        services.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId == ClusterName.Default;

    /// <summary>
    /// The retrying calls to the store. Built on first use, because they need the grain factory, which in turn needs
    /// this filter.
    /// </summary>
    private StoreCalls Store => field ??= Build(services);

    /// <summary>
    /// Adds the call filter that retries grain calls, and the monitor of the gateways, to the services of an Orleans
    /// client.
    /// </summary>
    public static void AddTo(IServiceCollection services)
    {
        services.TryAddSingleton(provider =>
        {
            var list = provider.GetService<IGatewayListProvider>() as GatewayAddresses;
            var watch = new GatewayWatch(list?.Health ?? GatewayProbe.NewHealth());
            list?.Watch = watch;
            return watch;
        });
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IOutgoingGrainCallFilter, GrainRetries>());
        services.TryAddSingleton<StoreManifest>();
        OrleansInternals.AddTo(services);
        // Orleans times its calls, and returns to a gateway, by this clock; by default, by that of the application.
        services.TryAddKeyedSingleton(TimeProviderNames.Messaging, (_, _) => RealClock.Time);
        // Orleans registers the factory of its connections under a key that is not public.
        if (services.LastOrDefault(service => service.ServiceType == typeof(IConnectionFactory)) is
            { IsKeyedService: true, KeyedImplementationFactory: { } create } sockets)
            services.AddKeyedSingleton(sockets.ServiceKey, (provider, key) =>
                provider.GetRequiredService<GatewayWatch>().Around((IConnectionFactory)create(provider, key)));
    }

    public async Task Invoke(IOutgoingGrainCallContext context)
    {
        // An attempt has set its context. Orleans' own calls, such as the one that cancels another, have not.
        var isOfAttempt = GrainAttempts.IsAttempt
            && context.Grain is IStoreGrain or ITransactionGrain or IQueueGrain or ISharedChangeGrain;
        if (_isOfStore && !isOfAttempt) StoreContext.Replace(dataId: null);
        var handled = context.Grain switch
        {
            IKeyGrain or IStoreGrain => GrainAttempts.IsAttempt ? null : RetryAsync(context),
            _ => _isOfStore && StoreManifest.IsRequested(context) ? _manifest.AnswerAsync(context) : null,
        };
        await (handled ?? context.Invoke()).ConfigureAwait(false);
    }

    private static StoreCalls Build(IServiceProvider services)
    {
        var time = RealClock.Time;
        return new(
            new(services.GetRequiredService<IGrainFactory>(), services.GetRequiredService<GatewayWatch>(), time),
            services.GetRequiredService<IOptions<OrleansKvOptions>>().Value.Retry,
            services.GetRequiredService<ILogger<GrainKeyValueClient>>(), time);
    }

    /// <summary>Runs an intercepted grain call with retries, and sets its result.</summary>
    /// <returns>
    /// Null if the call should pass through unchanged, such as one with a null argument, for which the store's error
    /// names the argument.
    /// </returns>
    private Task? RetryAsync(IOutgoingGrainCallContext call)
    {
        var request = call.Request;
        var cancellation = request.GetCancellationToken();
        var arguments = new object?[request.GetArgumentCount() - 1]; // the last one is the token
        for (var i = 0; i < arguments.Length; i++) arguments[i] = request.GetArgument(i);
        if (call.Grain is IKeyGrain grain) arguments = [grain.GetPrimaryKeyString(), .. arguments];
        return (call.MethodName, arguments) switch
        {
            (nameof(IStoreGrain.GetAsync), [string key]) =>
                AnswerAsync(call, Store.ReadAsync(key, Consistency.Linearizable, null, cancellation), KeyRead.From),
            (nameof(IStoreGrain.GetSettledAsync), [string key]) =>
                AnswerAsync(call, Store.ReadAsync(key, Consistency.Settled, null, cancellation), KeyRead.From),
            (nameof(IStoreGrain.GetHistoryAsync), [string key]) =>
                AnswerAsync(call, Store.GetHistoryAsync(key, cancellation), read => read),
            (nameof(IStoreGrain.ChangeAsync), [string key, KeyChange change]) => Written(
                Store.SendAsync(OperationOf(key, change), key, change, Store.Attempts.ChangeAsync, cancellation)),
            (nameof(IStoreGrain.PushAsync), [string prefix, KeyChange put]) => Written(Store.SendAsync(
                OperationOf(prefix, put) with { Name = "push" }, prefix, put, Store.Attempts.PushAsync, cancellation)),
            (nameof(IStoreGrain.ClearAsync), []) => Written(Store.ClearAsync(cancellation)),
            (nameof(IStoreGrain.BeginClearAsync), []) =>
                Written(Store.WriteAsync(new("clear", Repetition.Read), Store.Attempts.BeginClearAsync, cancellation)),
            (nameof(IStoreGrain.ClearEpochAsync), [long epoch]) => Written(Store.WriteAsync(
                new("clear", Repetition.AtRevision), (p, c) => Store.Attempts.ClearEpochAsync(epoch, p, c),
                cancellation)),
            (nameof(IStoreGrain.ListAsync), [string prefix, var after, int limit, bool withValues]) =>
                Listed(new(prefix, (string?)after, limit), withValues),
            (nameof(IStoreGrain.ListRangeAsync), [ListQuery query, bool withValues]) => Listed(query, withValues),
            (nameof(IStoreGrain.GetStatusAsync), []) =>
                AnswerAsync(call, Store.StatusAsync(cancellation), status => status),
            (nameof(IStoreGrain.WatchAsync), [KeyWatch { Prefix: not null } watch]) =>
                AnswerAsync(call, Store.Attempts.WatchAsync(watch, cancellation), page => page),
            _ => null,
        };

        Task Written(Task<WriteResult> write) => AnswerAsync(call, write, KeyWrite.From);

        Task Listed(ListQuery query, bool withValues) => AnswerAsync(
            call, Store.ListAsync(query.Checked(), withValues, cancellation),
            ended => ended is RetryResult<KeyPage>.Answered(var page, _) ? page : new() { Error = ended.WhyNot });
    }

    /// <exception cref="ArgumentException">The change is not valid.</exception>
    private static Operation OperationOf(string key, KeyChange sent)
    {
        var change = sent.ToChange();
        return Operation.Change(change.Operation.CallName, key, change, deadline: null);
    }

    private static async Task AnswerAsync<TEnd, TAnswer>(
        IOutgoingGrainCallContext call, Task<TEnd> ending, Func<TEnd, TAnswer> convert)
    {
        try
        {
            call.Result = convert(await ending.ConfigureAwait(false));
        }
        catch (RequestRefusedException e)
        {
            throw new ArgumentException(e.Detail, e); // as the grains document it
        }
    }
}
