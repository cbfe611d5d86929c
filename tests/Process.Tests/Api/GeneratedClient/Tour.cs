// Calls every operation with a client that Kiota has generated, and prints each request. GeneratedClientTests runs it.
// Arguments: the URL of node A, and the folder with its certificates.
using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;
using Generated;
using Generated.Models;
using Microsoft.Kiota.Abstractions;
using Microsoft.Kiota.Abstractions.Authentication;
using Microsoft.Kiota.Abstractions.Serialization;
using Microsoft.Kiota.Bundle;
using NamedOp = Generated.Underscore.Key.PostOpQueryParameterType;
using Op = Generated.Item.PostOpQueryParameterType;

const long Large = 5_000_000_000;
var certificate = X509Certificate2.CreateFromPemFile($"{args[1]}/A.crt", $"{args[1]}/A.key");
var http = new HttpClient(new PrintingHandler
{
    ClientCertificates = { certificate },
    ServerCertificateCustomValidationCallback = (_, shown, _, _) => shown.Thumbprint == certificate.Thumbprint,
});
var client = new ApiClient(
    new DefaultRequestAdapter(new AnonymousAuthenticationProvider(), httpClient: http) { BaseUrl = args[0] });
var api = client.Underscore;
var text = new Envelope { Value = new UntypedString("Åse") };

// From here on, revisions do not fit into 32 bits.
await client.Clear.PostAsync(r => r.QueryParameters.Floor = Large);
Check(await api.Floor.PostAsync(r => r.QueryParameters.Revision = 1) is not null);
await api.History.Policies.PutAsync(r => r.QueryParameters = new() { Prefix = "h", Count = 5 });
Check((await api.History.Policies.GetAsync()).PoliciesProp is [{ Prefix: "h", Count: 5 }]);

// Single keys
var key = client["k"];
var sum = await key.PostAsync(
    Stream.Null, "text/plain", r => r.QueryParameters = new() { Op = Op.Increment, By = Large });
Check(sum is { Revision: > Large, Value: UntypedLong number } && number.GetValue() == Large);
Check((await key.PutAsync(text)).Revision > sum.Revision);
Check(IsText((await key.GetAsync()).Value));
await key.HeadAsync();
Check(await key.PostAsync(Stream.Null, "text/plain", r => r.QueryParameters = new() { Op = Op.Touch, Ttl = "600" })
    is { ExpiresAt: not null });
Check(IsText((await key.PostAsync(Stream.Null, "text/plain", r => r.QueryParameters.Op = Op.Getdel)).Value));
Check((await key.PostAsync(new MemoryStream([65]), "text/plain", r => r.QueryParameters.Op = Op.Append)).Length == 1);
await key.DeleteAsync();
Check(await FailureOfAsync(key.GetAsync()) is Problem { Status: 404, Type: "urn:orleanskv:no-such-key" });

await api.Key.PutAsync(text, r => r.QueryParameters.Name = "h/1");
Check(IsText((await api.Key.GetAsync(r => r.QueryParameters.Name = "h/1")).Value));
Check(IsText((await client["h/1"].GetAsync()).Value));
await api.Key.HeadAsync(r => r.QueryParameters.Name = "h/1");
await api.Key.DeleteAsync(r => r.QueryParameters.Name = "h/1");
var counted = await api.Key.PostAsync(
    Stream.Null, "text/plain", r => r.QueryParameters = new() { Name = "h/1", Op = NamedOp.Increment });
Check(counted.Value is UntypedInteger);

// Batches and transactions
var put = new Operation { Op = Operation_op.Put, Key = "h/2", Value = text.Value, Ttl = new() { Double = 600 } };
Check((await api.Batch.PostAsync(new() { Operations = [put] })).ResultsProp is [{ Status: 201, Revision: > Large }]);
var transaction = new Transaction
{
    If = [new() { Key = "h/1", IfMatch = new() { Int64 = counted.Revision } }],
    Then = [new() { Op = Operation_op.Get, Key = "h/2" }],
};
Check(await api.Txn.PostAsync(transaction) is { Succeeded: true, Results: [{ ExpiresAt: not null }] });

// Ranges
Check((await api.Keys.GetAsync(r => r.QueryParameters.Prefix = "h/")).Keys is [{ Key: "h/1" }, { Key: "h/2" }]);
Check((await api.Folder.GetAsync(r => r.QueryParameters.Sizes = true)).Entries is [{ Folder: true, Keys: 2 }]);
Check((await api.Push.PostAsync(text, r => r.QueryParameters.Prefix = "q/")).Position == 1);
Check(IsText((await api.Take.PostAsync(r => r.QueryParameters.Prefix = "q/")).Value));
Check(await api.Take.PostAsync(r => r.QueryParameters.Prefix = "q/") is null);
using (var events = new StreamReader(await api.Watch.GetAsync(r => r.QueryParameters.Snapshot = true)))
    while (!(await events.ReadLineAsync()).Contains("h/2"))
        continue;

// Queues
await api.Txn.PostAsync(new() { Then = [new() { Op = Operation_op.Push, Prefix = "j/", Value = text.Value }] });
var dead = await FailLastAttemptAsync();
await api.Dead.Retry.PostAsync(r => r.QueryParameters = new() { Prefix = "j/", Id = dead });
var job = await api.Claim.PostAsync(r => r.QueryParameters = new() { Prefix = "j/", Lease = 30, Wait = 20 });
Check(job.Attempt == 1 && IsText(job.Value));
await api.Extend.PostAsync(r => r.QueryParameters = new() { Receipt = job.Receipt, Lease = 60 });
await api.Ack.PostAsync(r => r.QueryParameters.Receipt = job.Receipt);
await api.Push.PostAsync(text, r => r.QueryParameters.Prefix = "j/");
var unwanted = await FailLastAttemptAsync();
await api.Dead.DeleteAsync(r => r.QueryParameters = new() { Prefix = "j/", Id = unwanted });
Check(await api.Queue.GetAsync(r => r.QueryParameters.Prefix = "j/") is not null);
Check(await api.Claim.PostAsync(r => r.QueryParameters.Prefix = "j/") is null);

// Histories
Check((await api.History.GetAsync(r => r.QueryParameters.Name = "h/1")).Revisions is [{ Kind: Revision_kind.Put }, ..]);
Check((await api.Histories.GetAsync(r => r.QueryParameters.Prefix = "h/")).HistoriesProp is [{ Key: "h/1" }, _]);
Check((await api.History.DeleteAsync(r => r.QueryParameters.Name = "h/1")).Complete is true);
Check((await api.Histories.DeleteAsync(r => r.QueryParameters.Prefix = "h/")).Complete is true);
await api.History.Policies.DeleteAsync(r => r.QueryParameters.Prefix = "h");

// Backups
var backup = new MemoryStream();
await (await api.Backup.GetAsync(r => r.QueryParameters.Prefix = "h/")).CopyToAsync(backup);
await api.Backup.PostAsync(r => r.QueryParameters.Keys = 2);
Check((await api.DeletePath.PostAsync(r => r.QueryParameters.Prefix = "h/")).Deleted == 2);
backup.Position = 0;
var restore = $"{Guid.NewGuid()}";
await api.Restores.PostAsync(
    new() { Id = restore, Source = "tour", Floor = 0, Blocked = [], LeftOut = [], DataIds = [] });
Check((await api.Restores.GetAsync()).Unfinished is [{ Source: "tour" }]);
await api.Restores.DeleteAsync(r => r.QueryParameters.Id = restore);
Check((await api.Restore.PostAsync(backup, r => r.Headers.Add("Idempotency-Key", "tour"))).Restored == 2);

// The cluster
await api.Tokens.PostAsync(new() { Name = "web", Hash = new string('a', 64), Role = Token_role.Read });
Check((await api.Tokens.GetAsync()).Tokens is [{ Name: "web", Role: Token_role.Read, Created: not null }]);
await api.Tokens.DeleteAsync(r => r.QueryParameters.Name = "web");
Check((await api.Apps.GetAsync()).Applications is []);
await api.Verify.PostAsync();
Check(await api.Cluster.GetAsync() is { Nodes.Count: 3, Disk.TotalBytes: > 0, Process.MemoryBytes: > 0 });
Check(await FailureOfAsync(api.Cluster.PostAsync()) is Problem { Status: 400 });
Check((await api.Health.Live.GetAsync()).Status == Health_status.Live);
Check((await api.Health.Ready.GetAsync()).Status == Health_status.Ready);
Check((await api.Metrics.GetAsync()).Contains("orleanskv"));
Check((await api.OpenapiJson.GetAsync()).AdditionalData.ContainsKey("paths"));
Check((await api.Docs.GetAsync()).ReadByte() == '<');
Check((await api.Ui.GetAsync()).ReadByte() == '<');
Check((await client.GetAsync()).Contains("OrleansKv"));

// Makes the next job a dead letter, and returns its id.
async Task<string> FailLastAttemptAsync()
{
    var last = await api.Claim.PostAsync(r => r.QueryParameters = new() { Prefix = "j/", MaxAttempts = 1 });
    await api.Nack.PostAsync(r => r.QueryParameters.Receipt = last.Receipt);
    return (await api.Dead.GetAsync(r => r.QueryParameters.Prefix = "j/")).Jobs.Single().Id;
}

static bool IsText(UntypedNode value) => (value as UntypedString)?.GetValue() == "Åse";

static void Check(bool holds, [CallerArgumentExpression(nameof(holds))] string claim = "")
{
    if (!holds) throw new InvalidOperationException($"Not true: {claim}");
}

static Task<ApiException> FailureOfAsync(Task call) =>
    call.ContinueWith(ended => ended.Exception?.InnerException as ApiException);

internal sealed class PrintingHandler : HttpClientHandler
{
    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellation)
    {
        Console.WriteLine($"{request.Method} {request.RequestUri.AbsolutePath}");
        return base.SendAsync(request, cancellation);
    }
}
