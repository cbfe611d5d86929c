using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace OrleansKv;

/// <summary>Asks the operating system how far a connection has got with sending and receiving.</summary>
internal static class TcpProgress
{
    /// <summary>The socket option TCP_INFO of Linux, and the offset of tcpi_bytes_acked in its value.</summary>
    private const int TcpInfo = 11, BytesAckedOffset = 120;

    /// <summary>Returns the bytes that the other end of a connection has acknowledged so far.</summary>
    /// <returns>Zero if that is unknown: the socket is closed, or the system is not Linux.</returns>
    public static long AcknowledgedBytes(Socket? socket)
    {
        if (socket is null || !OperatingSystem.IsLinux()) return 0;
        Span<byte> info = stackalloc byte[BytesAckedOffset + sizeof(long)];
        try
        {
            var length = socket.GetRawSocketOption((int)SocketOptionLevel.Tcp, TcpInfo, info);
            return length == info.Length ? MemoryMarshal.Read<long>(info[BytesAckedOffset..]) : 0;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return 0;
        }
    }

    /// <summary>Whether bytes have arrived that were not read yet; false if the socket is closed.</summary>
    public static bool HasUnreadBytes(Socket? socket)
    {
        try
        {
            return socket is { Available: > 0 };
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return false;
        }
    }
}
