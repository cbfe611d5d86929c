using System.Security.Cryptography;
using System.Text;
using OrleansKv.Cli.Tests.Support;
using OrleansKv.Client;
using OrleansKv.Client.Retrying;
using StackExchange.Redis;
using static OrleansKv.Client.BatchOperation;

namespace OrleansKv.Engine.Tests.FrontEnds;

/// <summary>A front end as its usual client uses it. It reports outcomes in words that all front ends share.</summary>
public abstract class FrontEnd : IDisposable
{
    public const string Done = "done", Unmet = "absent, or the condition failed", Refused = "refused";
    public const string Forbidden = "forbidden", Unavailable = "unavailable";

    public static readonly string[] Names =
        ["HTTP", "HTTP batch", "Redis", "Orleans", "Orleans batch", "embedded", "embedded batch", "kv"];

    /// <summary>The one text that the cases compare a value with; a condition keeps only its digest.</summary>
    protected const string Compared = "a+\"é";

    /// <summary>Whose keys it names; null: the ordinary ones.</summary>
    public string? Application { get; init; }

    public static string Number(long number) => $"the number {number}";

    public static string Bytes(ReadOnlyMemory<byte> bytes) =>
        $"{bytes.Length} bytes, {Convert.ToHexString(SHA256.HashData(bytes.Span))[..8]}";

    public static string Of(BatchOperation operation, WriteResult result) => result switch
    {
        WriteResult.Committed { Value: { } value } => Bytes(value.Bytes),
        WriteResult.Committed { Number: { } number } when operation is not Touch => Number(number),
        WriteResult.Committed => Done,
        WriteResult.ConditionFailed => Unmet,
        WriteResult.NotApplied => Unavailable,
        WriteResult.Unknown => $"{result}",
        _ => Refused,
    };

    /// <param name="deadline">Null: that of the client.</param>
    public abstract Task<string> RunAsync(BatchOperation operation, TimeSpan? deadline = null);

    /// <returns>The new key, or why there is none.</returns>
    public virtual Task<string> PushAsync(string prefix, Value value, TimeSpan? timeToLive = null) =>
        throw new NotSupportedException("The front end has no sequences.");

    /// <returns>The list that was carried out with the outcome of each of its operations, or why none was.</returns>
    public virtual Task<string> RunAsync(Transaction transaction) => throw new NotSupportedException();

    public virtual void Dispose() => GC.SuppressFinalize(this);

    protected static string Of(BatchOperation operation, BatchResult ended) => ended switch
    {
        BatchResult.Read(ReadResult.Found found) => Bytes(found.Value.Bytes),
        BatchResult.Read(var read) => read is ReadResult.Absent ? Unmet : Unavailable,
        BatchResult.Written(var result) => Of(operation, result),
        var other => throw ((BatchResult.Refused)other).Reason,
    };

    protected static string Of(Transaction sent, TransactionResult result) => result.Outcome is WriteResult.Committed
        ? $"{(result.Succeeded ? "then" : "else")}: "
            + string.Join("; ", (result.Succeeded ? sent.IfSo : sent.Otherwise).Zip(result.Results, Of))
        : Of(result.Refused!, result.Outcome);

    protected static ConditionKind ConditionOf(WriteOptions? options) => options?.Condition.Kind ?? default;
}

/// <summary>A .NET client; each operation is a call, or a batch of one.</summary>
public sealed class ClientFrontEnd(IKeyValueClient client, bool isBatch) : FrontEnd
{
    public IKeyValueClient Client => client;

    public override async Task<string> RunAsync(BatchOperation operation, TimeSpan? deadline = null)
    {
        try
        {
            var ended = isBatch
                ? (await client.BatchAsync([operation], deadline))[0]
                : await CallAsync(operation, deadline);
            return Of(operation, ended);
        }
        catch (Exception e) when (e is RequestRefusedException or ArgumentException)
        {
            return e is RequestRefusedException { Status: 403 } ? Forbidden : Refused;
        }
    }

    public override async Task<string> RunAsync(Transaction transaction)
    {
        try
        {
            return Of(transaction, await client.TryTransactAsync(transaction));
        }
        catch (Exception e) when (e is RequestRefusedException or ArgumentException)
        {
            return e is RequestRefusedException { Status: 403 } ? Forbidden : Refused;
        }
    }

    public override async Task<string> PushAsync(string prefix, Value value, TimeSpan? timeToLive = null)
    {
        try
        {
            return await client.PushAsync(prefix, value, new() { TimeToLive = timeToLive });
        }
        catch (Exception e) when (e is RequestRefusedException or ArgumentException)
        {
            return e is RequestRefusedException { Status: 403 } ? Forbidden : Refused;
        }
    }

    public override void Dispose()
    {
        (client as HttpKeyValueClient)?.Dispose();
        base.Dispose();
    }

    private async Task<BatchResult> CallAsync(BatchOperation operation, TimeSpan? deadline) => operation switch
    {
        Get => new BatchResult.Read(await client.TryGetAsync(operation.Key, new() { Deadline = deadline })),
        Set set when deadline is not null =>
            new BatchResult.Written(await client.TrySetAsync(set.Key, set.Value, new() { Deadline = deadline })),
        _ => new BatchResult.Written(await client.TryChangeAsync(operation)),
    };
}

/// <summary>StackExchange.Redis. The port has no deadlines: a command ends by that of the store.</summary>
public sealed class RedisFrontEnd(string address, string caFile, string token) : FrontEnd
{
    private ConnectionMultiplexer? _connection;

    public override async Task<string> RunAsync(BatchOperation operation, TimeSpan? deadline = null)
    {
        _connection ??= await ConnectAsync();
        var (name, arguments) = CommandOf(operation);
        try
        {
            var reply = await _connection.GetDatabase().ExecuteAsync(name, [operation.Key, .. arguments]);
            return reply.IsNull ? Unmet : operation switch
            {
                Get or GetAndDelete => Bytes((byte[])reply!),
                Increment or Append => Number((long)reply),
                Delete or Touch when (long)reply == 0 => Unmet,
                _ => Done,
            };
        }
        catch (RedisServerException e)
        {
            return e.Message.Split(' ')[0] switch
            {
                "ERR" or "WRONGTYPE" => Refused,
                "NOPERM" => Forbidden,
                "TRYAGAIN" => Unavailable,
                _ => e.Message,
            };
        }
    }

    public async Task FlushAsync(int database) =>
        await (_connection ??= await ConnectAsync()).GetDatabase(database).ExecuteAsync("FLUSHDB");

    /// <summary>Sends a SET for each value, all in one pipeline.</summary>
    public async Task SetAllAsync(string key, params string[] values)
    {
        var batch = (_connection ??= await ConnectAsync()).GetDatabase().CreateBatch();
        var replies = Array.ConvertAll(values, value => batch.StringSetAsync(key, value));
        batch.Execute();
        await Task.WhenAll(replies);
    }

    public override void Dispose()
    {
        _connection?.Dispose();
        base.Dispose();
    }

    private static (string, object[]) CommandOf(BatchOperation operation) => operation switch
    {
        Set set => ("SET", [set.Value.Bytes.ToArray(), .. If(set.Options)]),
        Delete { Options: not null } delete => ("DELEX", If(delete.Options)),
        Delete => ("DEL", []),
        Increment increment => ("INCRBY", [increment.By]),
        Touch touch => ("EXPIRE", [(long)touch.TimeToLive!.Value.TotalSeconds]),
        Append append => ("APPEND", [append.Value.Bytes.ToArray()]),
        _ => (operation is Get ? "GET" : "GETDEL", []),
    };

    private static object[] If(WriteOptions? options) => ConditionOf(options) switch
    {
        ConditionKind.Absent => ["NX"],
        ConditionKind.Exists => ["XX"],
        ConditionKind.Value => ["IFEQ", Compared],
        _ => [],
    };

    private Task<ConnectionMultiplexer> ConnectAsync()
    {
        var patience = (int)Poll.Patience.TotalMilliseconds;
        var options = new ConfigurationOptions
        {
            EndPoints = { address },
            Ssl = true,
            AllowAdmin = true,
            Password = token,
            CheckCertificateRevocation = false,
            ConnectTimeout = patience,
            AsyncTimeout = patience,
        };
        options.TrustIssuer(caFile);
        return ConnectionMultiplexer.ConnectAsync(options);
    }
}

/// <summary>kv, in this process.</summary>
public sealed class CommandFrontEnd(string server, string caFile, string token, TempFolder folder) : FrontEnd
{
    public override async Task<string> RunAsync(BatchOperation operation, TimeSpan? deadline = null)
    {
        var (name, options, arguments) = await CommandOfAsync(operation);
        var terminal = NewTerminal();
        string[] timeout = deadline is { } given ? ["--timeout", $"{given.TotalSeconds}"] : [];
        return await terminal.RunAsync(
            [name, "--server", server, .. timeout, .. options, "--", operation.Key, .. arguments]) switch
        {
            0 when operation is Get or GetAndDelete => Bytes(terminal.Bytes),
            0 when operation is Increment or Append => Number(long.Parse($"{terminal.Out}")),
            0 => Done,
            var code => FailureOf(code, terminal),
        };
    }

    /// <summary>The client's code writes the JSON, and reads what the command prints.</summary>
    public override async Task<string> RunAsync(Transaction transaction)
    {
        PreparedTransaction prepared;
        try
        {
            prepared = new(transaction);
        }
        catch (ArgumentException)
        {
            return Refused;
        }
        await File.WriteAllBytesAsync(folder["txn"], TransactionRequests.Request(prepared).Body!.Value);
        var terminal = NewTerminal();
        var code = await terminal.RunAsync("txn", folder["txn"], "--server", server, "--json");
        Assert.True(code <= 3, $"kv txn ended with exit code {code}: {terminal.Error}");
        if ($"{terminal.Out}" is not [_, ..] printed) return FailureOf(code, terminal);
        var reply = new KvReply(new("", ""), 200, Encoding.UTF8.GetBytes(printed), null, null, null);
        var result = TransactionRequests.Read(prepared, new RetryResult<KvReply>.Answered(reply));
        Assert.Equal(result.Succeeded ? 0 : 3, code);
        return Of(transaction, result);
    }

    /// <param name="typed">What a user types at the terminal; null: there is none.</param>
    public async Task<(int Code, string Out, string Error)> RunAsync(string[] arguments, string? typed = null)
    {
        var terminal = NewTerminal(typed);
        var code = await Cli.App.RunAsync(
            [.. arguments, "--server", server], terminal.Terminal with { Keyboard = new(() => default, () => false) });
        return (code, $"{terminal.Out}".ReplaceLineEndings("\n").TrimEnd('\n'), $"{terminal.Error}");
    }

    private static string FailureOf(int code, FakeTerminal terminal) => code switch
    {
        1 => $"{terminal.Error}".Contains("this token allows", StringComparison.Ordinal) ? Forbidden : Refused,
        2 or 3 => Unmet,
        4 => Unavailable,
        _ => $"{terminal.Error}",
    };

    private static string[] If(WriteOptions? options) => ConditionOf(options) switch
    {
        ConditionKind.Absent => ["--if-absent"],
        ConditionKind.Value => ["--if-value", Compared],
        _ => [],
    };

    public override async Task<string> PushAsync(string prefix, Value value, TimeSpan? timeToLive = null)
    {
        var terminal = NewTerminal();
        string[] ttl = timeToLive is { } given ? ["--ttl", $"{given.TotalSeconds}"] : [];
        string[] options = ["--server", server, "--type", value.ContentType, .. ttl];
        return await terminal.RunAsync(["push", .. options, "--", prefix, await FileOfAsync(value)]) == 0
            ? $"{terminal.Out}".TrimEnd('\n')
            : $"{terminal.Error}".Contains("this token allows", StringComparison.Ordinal) ? Forbidden : Refused;
    }

    private FakeTerminal NewTerminal(string? typed = null) => new()
    {
        Input = typed ?? "",
        IsTerminal = typed is not null,
        Environment = { ["KV_HOME"] = folder["home"], ["KV_CA"] = caFile, ["KV_TOKEN"] = token },
    };

    private async Task<(string, string[], string[])> CommandOfAsync(BatchOperation operation) => operation switch
    {
        Set(_, var value, var options) => (
            ConditionOf(options) == ConditionKind.Exists ? "upd" : "set", ["--type", value.ContentType, .. If(options)],
            [await FileOfAsync(value)]),
        Delete delete => ("del", If(delete.Options), []),
        Increment increment => ("incr", [], [$"{increment.By}"]),
        Touch touch => ("touch", [], [$"{touch.TimeToLive!.Value.TotalSeconds}"]),
        Append append => ("append", [], [Encoding.UTF8.GetString(append.Value.Bytes.Span)]),
        _ => (operation is Get ? "get" : "getdel", ["--raw"], []),
    };

    private async Task<string> FileOfAsync(Value value)
    {
        await File.WriteAllBytesAsync(folder["value"], value.Bytes);
        return "@" + folder["value"];
    }
}
