using System.Net;
using Microsoft.AspNetCore.Connections;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// Queues pub/sub messages for a connection. A message is dropped if its cancellation token fires before it is sent.
/// </summary>
internal interface IPushes
{
    /// <summary>The size of the replies and messages that wait to be sent, in bytes.</summary>
    long Backlog { get; }

    /// <summary>Queues a message, after waiting for the client to read enough of the earlier ones.</summary>
    Task PushAsync(RespReply message, bool isResp3, CancellationToken unwanted);

    /// <summary>Queues a published message, and holds its shared memory until it is sent.</summary>
    void Push(RespReply message, SharedMessage shared, bool isResp3, CancellationToken unwanted);
}

/// <summary>The state of one connection. Its settings change only through commands that run alone.</summary>
/// <param name="close">Stops reading requests, which ends the connection once the pending replies are sent.</param>
internal sealed class RedisSession(
    ConnectionContext connection, RedisNode node, IPushes pushes, Action close, Func<long?> idleMark)
{
    private const string DefaultUser = "default";

    /// <summary>How long a successful check of the access token is reused.</summary>
    private static readonly TimeSpan Trust = TimeSpan.FromMilliseconds(100);

    /// <summary>The client's identity and rights without AUTH; null if it needs a token.</summary>
    private readonly Caller? _withoutToken =
        node.Engine.Access.WithoutToken(connection.Features.Get<CertificateOwner>()?.ToString(), null) is { } grant
            ? new(grant, RedisNode.Rules) { Address = AddressOf(connection) }
            : null;

    /// <summary>The node whose certificate the client has. It may be removed while the connection is open.</summary>
    private readonly NodeId? _certified = connection.Features.Get<CertificateOwner>()?.Node;

    private volatile Login? _login;
    private bool _hasFailedChange;
    private bool _isDropped;

    public long Id { get; } = node.Clients.NextId();

    /// <summary>Whether the connection is closing because it missed a message. It must get no later ones.</summary>
    public bool IsDropped => Volatile.Read(ref _isDropped);

    public ConnectionContext Connection => connection;

    public IPAddress? Address { get; } = AddressOf(connection);

    public string User => _login?.Token.Name ?? DefaultUser;

    public bool IsAnonymous => WithoutToken is null && _login is null;

    private Caller? WithoutToken => node.Engine.Access.Trusts(_certified) ? _withoutToken : null;

    /// <summary>
    /// The number of commands admitted so far, or null while one runs. Two equal readings show that no command ran in
    /// between.
    /// </summary>
    public long? IdleMark => idleMark();

    public bool IsResp3 { get; set; }

    public string? Name { get; set; }

    public string? Library { get; set; }

    public string? LibraryVersion { get; set; }

    public int Database { get; set; }

    /// <summary>Whether only commands on the same key keep their order (CLIENT ORDER KEY).</summary>
    public bool OrdersByKey { get; set; } = node.Hosting.OrdersByKey;

    /// <summary>
    /// Whether new keyspace subscriptions omit "set" events that only renew a value already reported.
    /// </summary>
    public bool SkipsRenewals { get; set; }

    /// <summary>
    /// Whether the client uses this connection as one to a <see cref="Sentinel"/>; null until a command reveals it.
    /// </summary>
    public bool? IsOfSentinel { get; set; }

    /// <summary>The connection's MULTI and WATCH state, which its read loop maintains.</summary>
    public TransactionState Transaction { get; } = new(node);

    public Subscriptions Subscriptions { get; } = new();

    public IPushes Pushes => pushes;

    /// <summary>
    /// Whether the connection is in RESP2's subscriber mode. Most commands are then refused, since their replies could
    /// be mistaken for messages.
    /// </summary>
    public bool OnlyListens => !IsResp3 && Subscriptions.Count > 0;

    public static IPAddress? AddressOf(ConnectionContext connection) =>
        (connection.RemoteEndPoint as IPEndPoint)?.Address;

    public void Close() => close();

    /// <summary>
    /// Logs why a subscriber may have missed a message, and closes its connection: the only sign of a loss that Redis
    /// clients understand. Pending replies are still sent.
    /// </summary>
    /// <param name="reason">Completes the sentence "It was disconnected because".</param>
    public void CloseSubscriber(string reason)
    {
        if (!Interlocked.Exchange(ref _isDropped, true))
            Log.SubscriberDropped(node.Log, connection.RemoteEndPoint, reason);
        close();
    }

    /// <summary>Like <see cref="CloseSubscriber"/>, but discards the pending replies.</summary>
    public void DropSubscriber(string reason)
    {
        CloseSubscriber(reason);
        connection.Abort();
    }

    /// <summary>Counts a refusal, and remembers for WAIT that a valid change may not have been stored.</summary>
    /// <param name="call">Null if the request was dropped unread: it may have been a change.</param>
    public void NoteOutcome(RedisCall? call, RespReply reply)
    {
        if (reply.Refused is { } name && !IsAnonymous) node.Refused.Note(name, this);
        if (CommandException.IsOverloaded(reply)) node.Admission.CountRefused();
        if (call is null or { Writes: true } && reply.ErrorKind != ErrorKind.Final)
            Volatile.Write(ref _hasFailedChange, true);
    }

    /// <returns>Whether a change has failed since the last call.</returns>
    public bool TakeFailure() => Interlocked.Exchange(ref _hasFailedChange, false);

    /// <summary>
    /// Returns the client's current identity and rights, checking that its token has not been revoked.
    /// </summary>
    /// <exception cref="CommandException">The client is not authenticated, or its token cannot be checked.</exception>
    public async ValueTask<Caller> CallerAsync()
    {
        if (_login is not { } login)
            return WithoutToken ?? throw new CommandException("NOAUTH Authentication required.");
        if (node.Time.GetElapsedTime(login.CheckedAt) < Trust) return login.Caller;
        var fresh = await LoginAsync(login.Secret)
            ?? throw new CommandException("NOAUTH The token has been revoked.");
        Interlocked.CompareExchange(ref _login, fresh, login);
        return fresh.Caller;
    }

    /// <param name="user">"default", or the name of the token.</param>
    public async ValueTask AuthenticateAsync(string? user, string secret)
    {
        if (!node.Engine.Access.HasTokens)
        {
            if (user is null)
                throw new CommandException(
                    "ERR AUTH <password> called without any password configured for the default user. Are you sure"
                    + " your configuration is correct?");
            if (user == DefaultUser) return;
        }
        else if (await LoginAsync(secret) is { } login && (user is null or DefaultUser || user == login.Token.Name))
        {
            _login = login;
            return;
        }
        throw new CommandException("WRONGPASS invalid username-password pair or user is disabled.");
    }

    public async Task ResetAsync()
    {
        await Subscriptions.EndAllAsync();
        Transaction.End();
        (_login, IsResp3, Name, Database, _hasFailedChange) = (null, false, null, 0, false);
        OrdersByKey = node.Hosting.OrdersByKey;
        SkipsRenewals = false;
    }

    private async ValueTask<Login?> LoginAsync(string secret)
    {
        var found = await node.Engine.Access.FindAsync(secret);
        if (found.Refusal is Refusal.WrongToken) return null;
        var token = CommandException.Checked(found);
        var caller = new Caller(token.ToGrant(), RedisNode.Rules) { Address = Address };
        return new(secret, token, caller, node.Time.GetTimestamp());
    }

    private sealed record Login(string Secret, AccessToken Token, Caller Caller, long CheckedAt);
}
