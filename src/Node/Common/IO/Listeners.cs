using System.Net.Sockets;

namespace AkkaKv.Node;

internal static class Listeners
{
    private static readonly TimeSpan AcceptPause = TimeSpan.FromMilliseconds(100);

    /// <summary>Accepts a connection and sets it up, skipping those that fail. Returns null once the listener is closed.</summary>
    public static async Task<T?> AcceptAsync<T>(Socket listener, Func<Socket, T> setUp, CancellationToken cancellation = default)
        where T : class
    {
        while (true)
        {
            Socket? socket = null;
            try
            {
                return setUp(socket = await listener.AcceptAsync(cancellation).ConfigureAwait(false));
            }
            catch (Exception e) when (e is ObjectDisposedException or SocketException { SocketErrorCode: SocketError.OperationAborted })
            {
                return null;
            }
            catch (SocketException e)
            {
                // The client has already reset the connection, or the process is out of file descriptors.
                socket?.Dispose();
                if (e.SocketErrorCode == SocketError.TooManyOpenSockets) await Task.Delay(AcceptPause, cancellation).ConfigureAwait(false);
            }
        }
    }
}
