using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OrleansKv.Hosting.Network;

/// <summary>
/// Bounds the open connections of a port. When there are too many, the one that has been idle longest is closed, not
/// the new one: so no number of idle connections shuts out a health check, an operator or another node.
/// </summary>
/// <param name="max">
/// The limit on open connections. A busy one is never closed, so there may be more if all are busy.
/// </param>
/// <param name="reserve">
/// How many connections beyond the limit are accepted if all are busy. Further ones are closed.
/// </param>
internal sealed class ConnectionLimit(int max, int reserve = ConnectionLimit.Reserve)
{
    private const int Reserve = 64;

    /// <summary>
    /// The maximum number of file descriptors set aside for connections that exceed the limit or are being closed.
    /// </summary>
    private const int MaxClosing = 512;

    private readonly Lock _gate = new();

    /// <summary>
    /// The connections without a request in progress; the one that has been idle longest comes first.
    /// </summary>
    private readonly LinkedList<Use> _idle = new();
    private int _open;

    /// <summary>Creates a limit that fits the available file descriptors.</summary>
    /// <param name="max">The configured connection limit.</param>
    /// <param name="files">The file descriptors available for these connections, including the reserve.</param>
    public static ConnectionLimit Within(int max, int files) => max + Reserve <= files
        ? new(max)
        : new(Math.Min(max, files - Math.Min(files / 8, MaxClosing)), Math.Min(Reserve, files / 8));

    /// <summary>Counts a connection that was just accepted; may close another one for it.</summary>
    /// <returns>False if there is no room, and the new connection was closed.</returns>
    public bool TryAdmit(ConnectionContext connection)
    {
        var use = new Use(this, connection);
        if (!TryOpen(use, out var idle))
        {
            connection.Abort();
            return false;
        }
        idle?.Connection.Abort();
        connection.Features.Set(use);
        return true;
    }

    /// <summary>The connection middleware that stops counting a connection when it ends. It must come first.</summary>
    public static ConnectionDelegate Release(ConnectionDelegate next) => async connection =>
    {
        var use = connection.Features.GetRequiredFeature<Use>();
        try
        {
            await next(connection);
        }
        finally
        {
            use.Limit.Close(use);
        }
    };

    /// <summary>
    /// The request middleware that marks a connection as busy, so that it is not closed during a request.
    /// </summary>
    public RequestDelegate Before(RequestDelegate next) => async context =>
    {
        var use = context.Features.Get<Use>();
        if (use is not null) Begin(use);
        try
        {
            await next(context);
        }
        finally
        {
            if (use is not null) End(use);
        }
    };

    /// <summary>Lets a protocol other than HTTP report when a connection is busy.</summary>
    /// <returns>
    /// A callback to invoke with true when the connection becomes busy, and with false when it is idle.
    /// </returns>
    public static Action<bool> ActivityOf(ConnectionContext connection)
    {
        var use = connection.Features.GetRequiredFeature<Use>();
        return isBusy =>
        {
            if (isBusy) use.Limit.Begin(use);
            else use.Limit.End(use);
        };
    }

    /// <param name="idle">The idle connection that must be closed to make room, if any.</param>
    private bool TryOpen(Use use, out Use? idle)
    {
        idle = null;
        lock (_gate)
        {
            if (_open >= max)
            {
                idle = _idle.First?.Value;
                if (idle is not null) Leave(idle);
                else if (_open >= max + reserve) return false;
            }
            _open++;
            _idle.AddLast(use.Place);
            return true;
        }
    }

    private void Begin(Use use)
    {
        lock (_gate)
            if (use.Requests++ == 0 && use.IsOpen)
                _idle.Remove(use.Place);
    }

    private void End(Use use)
    {
        lock (_gate)
            if (--use.Requests == 0 && use.IsOpen)
                _idle.AddLast(use.Place);
    }

    private void Close(Use use)
    {
        lock (_gate)
            if (use.IsOpen)
                Leave(use);
    }

    /// <summary>Stops counting a connection immediately, although closing it takes a moment.</summary>
    private void Leave(Use use)
    {
        use.IsOpen = false;
        _open--;
        if (use.Requests == 0) _idle.Remove(use.Place);
    }

    /// <summary>The tracked state of one connection. Its fields are guarded by the limit's lock.</summary>
    private sealed class Use
    {
        public Use(ConnectionLimit limit, ConnectionContext connection) =>
            (Limit, Connection, Place) = (limit, connection, new(this));

        public ConnectionLimit Limit { get; }

        public ConnectionContext Connection { get; }

        public LinkedListNode<Use> Place { get; }

        public int Requests { get; set; }

        public bool IsOpen { get; set; } = true;
    }
}
