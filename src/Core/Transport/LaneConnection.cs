using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace AkkaKv.Protocol;

/// <summary>
/// A TCP connection that carries one lane's frames and acknowledgments, bypassing Akka.Remote. Its I/O runs on an <see cref="EventLoop"/>
/// (<see cref="LoopConnection"/>).
/// </summary>
/// <remarks>
/// <para>Each end first sends the bytes <c>AKL1</c>. The connecting end then sends a <see cref="LaneHello"/>. If the session was opened
/// over Akka.Remote, it repeats that session's hello, which identifies it because only the two ends know the random session number. Each
/// message consists of a 32-bit length (of kind and body), a 16-bit kind, both little-endian, and the body. See this project's
/// README.md.</para>
/// <para>A message is limited to <see cref="MaximumMessageBytes"/>, and the send buffer to <see cref="WaitingLimit"/>. The lane's window
/// keeps the buffer far below that limit; a connection that exceeds it is closed. Sending is thread-safe.</para>
/// </remarks>
internal abstract class LaneConnection : IDisposable
{
    /// <summary>The largest frame plus its envelope.</summary>
    public const int MaximumMessageBytes = LaneSettings.MaximumFrameBytes + 64 * 1024;

    /// <summary>Length and kind.</summary>
    public const int HeaderBytes = 6;

    /// <summary>The kind, which the length field includes.</summary>
    public const int KindBytes = 2;

    /// <summary>The maximum number of unsent bytes.</summary>
    protected const int WaitingLimit = 96 * 1024 * 1024;

    /// <summary>Size of the send buffer that a connection keeps; a larger one is released after use.</summary>
    protected const int FirstBufferBytes = 64 * 1024;

    /// <summary>The first bytes that each end sends.</summary>
    public static ReadOnlySpan<byte> Preface => "AKL1"u8;

    /// <summary>The address of the other end; null if it is unknown.</summary>
    public IPAddress? RemoteAddress { get; protected init; }

    /// <summary>The port of the other end; 0 if it is unknown.</summary>
    internal int RemotePort { get; private protected init; }

    /// <summary>Called after each read that completes no message, on the thread that read. Set it before <see cref="Listen"/>.</summary>
    public Action? OnPartialRead { get; set; }

    /// <summary>Connects to a node and sends a hello.</summary>
    /// <param name="host">The node's host.</param>
    /// <param name="port">The node's lane port.</param>
    /// <param name="tls">The mutual TLS options; null for plaintext.</param>
    /// <param name="hello">The session's hello.</param>
    /// <param name="loop">Runs the connection's I/O.</param>
    /// <param name="cancellationToken">Cancels the attempt.</param>
    /// <exception cref="IOException">The node cannot be reached, or fails authentication.</exception>
    public static async Task<LaneConnection> ConnectAsync(
        string host, int port, SslClientAuthenticationOptions? tls, LaneHello hello, EventLoop loop, CancellationToken cancellationToken)
    {
        try
        {
            return await LoopConnection.DialAsync(host, port, tls, hello, loop, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            throw new IOException($"no connection to {host}:{port}: {CauseOf(e)}", e);
        }
    }

    /// <summary>Connects to a node and sends a hello that turns the connection into a row stream. The node sends the next bytes.</summary>
    /// <exception cref="IOException">The node cannot be reached, or fails authentication.</exception>
    public static async Task<Stream> OpenStreamAsync(
        string host, int port, SslClientAuthenticationOptions? tls, LaneHello hello, CancellationToken cancellationToken)
    {
        Socket? socket = null;
        try
        {
            socket = await SocketConnector.ConnectAsync(host, port, cancellationToken).ConfigureAwait(false);
            Stream stream = new NetworkStream(socket, ownsSocket: true);
            if (tls is not null)
            {
                var encrypted = new SslStream(stream, leaveInnerStreamOpen: false);
                await encrypted.AuthenticateAsClientAsync(tls, cancellationToken).ConfigureAwait(false);
                stream = encrypted;
            }

            await stream.WriteAsync(Greeting(hello with { OpensStream = true }), cancellationToken).ConfigureAwait(false);
            return stream;
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            socket?.Dispose();
            throw new IOException($"no connection to {host}:{port}: {CauseOf(e)}", e);
        }
    }

    /// <summary>Accepts a connection and reads its hello.</summary>
    /// <param name="socket">The accepted socket; closed if this method throws.</param>
    /// <param name="tls">The mutual TLS options; null for plaintext.</param>
    /// <param name="loop">Runs the connection's I/O.</param>
    /// <param name="cancellationToken">Cancels the attempt.</param>
    /// <exception cref="IOException">The other end does not speak this protocol, or fails authentication.</exception>
    public static async Task<(LaneConnection Connection, LaneHello Hello)> AcceptAsync(
        Socket socket, SslServerAuthenticationOptions? tls, EventLoop loop, CancellationToken cancellationToken)
    {
        try
        {
            socket.NoDelay = true;
            return tls is null
                ? await LoopConnection.AcceptPlaintextAsync(socket, loop, cancellationToken).ConfigureAwait(false)
                : await LoopConnection.AcceptTlsAsync(socket, tls, loop, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            socket.Dispose();
            throw new IOException(CauseOf(e), e);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Delivers messages until the connection ends.</summary>
    /// <param name="received">Called for each message, on the thread that read it.</param>
    /// <param name="ended">Called once, with the reason, when the connection has ended.</param>
    public abstract void Listen(Action<IProtocolMessage> received, Action<string> ended);

    /// <summary>
    /// Takes the socket out of an accepted connection whose hello has <see cref="LaneHello.OpensStream"/> set. This object must not be used
    /// afterward.
    /// </summary>
    /// <exception cref="IOException">The connection has ended.</exception>
    public virtual Stream Detach() => throw new NotSupportedException("Only an accepted TCP connection can carry row streams.");

    /// <summary>Queues a message behind any unsent messages. A borrowed frame is encoded or copied before the call returns.</summary>
    /// <returns>False if the connection has ended, or was just closed for exceeding <see cref="WaitingLimit"/>.</returns>
    public abstract bool Send(IProtocolMessage message);

    /// <summary>Sends a final message and closes the connection. The message is lost unless the socket accepts it immediately.</summary>
    public virtual void EndWith(IProtocolMessage last)
    {
        Send(last);
        Dispose();
    }

    /// <summary>Ends the connection; unsent messages are lost.</summary>
    public abstract void Dispose();

    /// <summary>True for exceptions that a broken connection causes, false for programming errors.</summary>
    protected static bool IsConnectionError(Exception e) =>
        e is IOException or SocketException or ObjectDisposedException or InvalidDataException or OperationCanceledException
            or AuthenticationException or InvalidOperationException;

    /// <summary>The first bytes that the connecting end sends.</summary>
    protected static ReadOnlyMemory<byte> Greeting(LaneHello hello)
    {
        var bytes = new ArrayBufferWriter<byte>();
        bytes.Write(Preface);
        Write(bytes, hello);
        return bytes.WrittenMemory;
    }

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

    /// <summary>The message of a failed handshake often only refers to its inner exception.</summary>
    private static string CauseOf(Exception e) => (e is AuthenticationException ? e.GetBaseException() : e).Message;
}
