using OrleansKv.Cli.Http;
using OrleansKv.Cli.Store;

namespace OrleansKv.Cli.Diagnosis;

/// <summary>Finds the problems of Orleans applications in their keys.</summary>
internal sealed class ApplicationChecks(StoreClient store, ServerChoice servers, TimeProvider time)
{
    public async Task<List<Finding>> FindAsync(CancellationToken cancellation)
    {
        var (findings, clients) = (new List<Finding>(), new List<StoreClient>());
        try
        {
            var names = store.Access.Application is { } chosen
                ? [chosen]
                : await new ApplicationKeys(store, servers).NamesAsync(cancellation);
            var streams = new List<StreamChecks>();
            foreach (var name in names)
            {
                var client = store.For(name);
                clients.Add(client);
                var keys = new ExaminedKeys(name, (query, values) => client
                    .PagesAsync(servers, query, values, cancellation)
                    .SelectMany(page => KeyListing.EntriesOf(page).Select(KeyListing.Entry)));
                findings.AddRange(await SiloChecks.FindAsync(keys));
                streams.Add(new(keys, time));
                findings.AddRange(await streams[^1].FindAsync(cancellation));
            }
            var unread = await Task.WhenAll(streams.Select(checks => checks.FindUnreadAsync(cancellation)));
            findings.AddRange(unread.SelectMany(each => each));
        }
        catch (CliException e)
        {
            // A refusal is not a finding: the token may allow reading the status, but not the keys of applications.
            if (e.Code != ExitCode.Usage) findings.Add(new($"The applications were not checked. {e.Message}", null));
        }
        finally
        {
            foreach (var client in clients) client.Dispose();
        }
        return findings;
    }
}

/// <summary>Read access to the keys of one application, for the checks of 'kv doctor'.</summary>
/// <param name="List">Lists the keys that match a query. Its second argument says whether to include values.</param>
internal sealed record ExaminedKeys(string Application, Func<ListQuery, bool, IAsyncEnumerable<KeyEntry>> List)
{
    public IAsyncEnumerable<KeyEntry> Below(string prefix, bool values = true) =>
        List(new(prefix, null, Limits.PageKeys), values);
}
