using System.Buffers;
using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;

namespace AkkaKv.Protocol;

/// <summary>
/// A TCP connection that carries the frames and acknowledgements of one lane, without going through Akka.Remote. An <see cref="EventLoop"/> reads and
/// writes it (<see cref="LoopConnection"/>). If it is encrypted, or there is no loop, thread pool threads do (<see cref="StreamConnection"/>).
/// </summary>
/// <remarks>
/// <para>The connecting end sends a <see cref="LaneHello"/> as its first message. If it was welcomed over Akka.Remote before, it repeats the hello of
/// that session, which identifies it: only the two ends know the session's random number. Each end sends the bytes <c>AKL1</c> first. A message is the
/// length in bytes of its kind and body (32 bits), its kind (16 bits), both little-endian, and its body (README.md of this project).</para>
/// <para>Bounds: <see cref="MaximumMessageBytes"/> a message, and <see cref="WaitingLimit"/> bytes that wait for the socket. The lane's window keeps
/// the send buffer far below that limit; a connection that exceeds it is closed. Any thread may send.</para>
/// </remarks>
internal abstract class LaneConnection : IDisposable
{
    /// <summary>The largest frame, with room for its envelope.</summary>
    public const int MaximumMessageBytes = LaneSettings.MaximumFrameBytes + 64 * 1024;

    /// <summary>Length and kind.</summary>
    public const int HeaderBytes = 6;

    /// <summary>The kind, which the length field includes.</summary>
    public const int KindBytes = 2;

    /// <summary>Most bytes that may wait for the socket.</summary>
    protected const int WaitingLimit = 96 * 1024 * 1024;

    /// <summary>Size of the send buffer that a connection keeps; a larger one is released after use.</summary>
    protected const int FirstBufferBytes = 64 * 1024;

    /// <summary>The first bytes that each end sends.</summary>
    public static ReadOnlySpan<byte> Preface => "AKL1"u8;

    /// <summary>Connects to a node that has welcomed this end.</summary>
    /// <param name="host">The node's host.</param>
    /// <param name="port">The port that the node's welcome named.</param>
    /// <param name="tls">How the two ends authenticate each other; null for plain text.</param>
    /// <param name="hello">The hello that the node has welcomed.</param>
    /// <param name="loop">Reads and writes a plain text connection; null for thread pool threads.</param>
    /// <param name="cancellationToken">Ends the attempt.</param>
    /// <exception cref="IOException">The node cannot be reached, or fails authentication.</exception>
    public static async Task<LaneConnection> ConnectAsync(
        string host, int port, SslClientAuthenticationOptions? tls, LaneHello hello, EventLoop? loop, CancellationToken cancellationToken)
    {
        try
        {
            return loop is not null && tls is null
                ? await LoopConnection.ConnectAsync(host, port, hello, loop, cancellationToken).ConfigureAwait(false)
                : await StreamConnection.ConnectAsync(host, port, tls, hello, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (IsOfConnection(e))
        {
            throw new IOException($"no connection to {host}:{port}: {e.Message}", e);
        }
    }

    /// <summary>Accepts a connection and reads its hello.</summary>
    /// <param name="socket">The accepted socket; closed if this method throws.</param>
    /// <param name="tls">How the two ends authenticate each other; null for plain text.</param>
    /// <param name="loop">Reads and writes a plain text connection; null for thread pool threads.</param>
    /// <param name="cancellationToken">Ends the attempt.</param>
    /// <exception cref="IOException">The other end does not speak this protocol, or fails authentication.</exception>
    public static async Task<(LaneConnection Connection, LaneHello Hello)> AcceptAsync(
        Socket socket, SslServerAuthenticationOptions? tls, EventLoop? loop, CancellationToken cancellationToken)
    {
        try
        {
            socket.NoDelay = true;
            return loop is not null && tls is null
                ? await LoopConnection.AcceptAsync(socket, loop, cancellationToken).ConfigureAwait(false)
                : await StreamConnection.AcceptAsync(socket, tls, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (IsOfConnection(e))
        {
            socket.Dispose();
            throw new IOException(e.Message, e);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Delivers messages until the connection ends.</summary>
    /// <param name="received">Gets each message, on the thread that read it.</param>
    /// <param name="ended">Called once, with the reason, when the connection has ended.</param>
    /// <param name="readsPreface">True at the end that has connected; the accepting end has read the preface already.</param>
    public abstract void Listen(Action<IProtocolMessage> received, Action<string> ended, bool readsPreface);

    /// <summary>Sends a message, after those that are already waiting for the socket.</summary>
    /// <returns>False if the connection has ended, or is closed now because more than <see cref="WaitingLimit"/> bytes wait.</returns>
    public abstract bool Send(IProtocolMessage message);

    /// <summary>Sends a last message and ends the connection. The message arrives only if the socket can take it at once.</summary>
    public virtual void EndWith(IProtocolMessage last)
    {
        Send(last);
        Dispose();
    }

    /// <summary>Ends the connection; unsent messages are lost.</summary>
    public abstract void Dispose();

    /// <summary>True for exceptions that a broken connection causes, false for programming errors.</summary>
    protected static bool IsOfConnection(Exception e) =>
        e is IOException or SocketException or ObjectDisposedException or InvalidDataException or OperationCanceledException
            or System.Security.Authentication.AuthenticationException or InvalidOperationException;

    /// <summary>Appends a message to the send buffer.</summary>
    protected static void Write(ArrayBufferWriter<byte> waiting, IProtocolMessage message)
    {
        var length = ProtocolCodec.LengthOf(message);
        var span = waiting.GetSpan(HeaderBytes + length);
        BinaryPrimitives.WriteInt32LittleEndian(span, KindBytes + length);
        BinaryPrimitives.WriteUInt16LittleEndian(span[4..], (ushort)ProtocolCodec.KindOf(message));
        ProtocolCodec.EncodeInto(span.Slice(HeaderBytes, length), message);
        waiting.Advance(HeaderBytes + length);
    }
}
