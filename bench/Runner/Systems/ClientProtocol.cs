using System.Net;
using OrleansKv.Client;
using OrleansKv.Load;

namespace OrleansKv.Runner.Systems;

/// <summary>Sends a load through one .NET client, which all callers share and which chooses the nodes itself.</summary>
/// <param name="transactions">Null: a put writes one key.</param>
internal sealed class ClientProtocol(Lazy<Task<IKeyValueClient>> client, TransactionKeys? transactions) : Protocol
{
    public override async ValueTask<IConnection> ConnectAsync(IPEndPoint server, CancellationToken cancellation) =>
        new Caller(await client.Value, transactions);

    private sealed class Caller(IKeyValueClient client, TransactionKeys? transactions) : IConnection
    {
        public async ValueTask<Ending> PutAsync(long key, ReadOnlyMemory<byte> value, CancellationToken cancellation)
        {
            try
            {
                if (transactions is not null)
                    return (await client.TransactAsync(Build(transactions, key, value), cancellation)).Succeeded
                        ? Ending.Success
                        : Ending.Failure;
                await client.SetBytesAsync(KeyName(key), value, cancellationToken: cancellation);
                return Ending.Success;
            }
            catch (KeyValueException)
            {
                return Ending.Failure;
            }
        }

        public async ValueTask<Ending> GetAsync(long key, CancellationToken cancellation) =>
            await client.TryGetAsync(KeyName(key), null, cancellation) is ReadResult.Found
                ? Ending.Success
                : Ending.Failure;

        public void Dispose()
        {
        }

        private static Transaction Build(TransactionKeys keys, long key, ReadOnlyMemory<byte> bytes)
        {
            var (compared, written) = keys.Of(key);
            var value = new Value(bytes, Value.Binary);
            return compared.Aggregate(new Transaction(), (all, one) => all.If(KeyName(one), Condition.Exists))
                .Then([.. written.Select(one => new BatchOperation.Set(KeyName(one), value))]);
        }
    }
}
