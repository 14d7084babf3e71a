using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Net.Sockets;

namespace AkkaKv.Protocol;

/// <summary>The TLS session of a <see cref="LoopConnection"/>. After the handshake, it encrypts and decrypts in memory.</summary>
internal sealed class LoopTls : IDisposable
{
    private ValueTask<int> _read;
    private bool _isReading;

    /// <param name="socket">A connected socket in blocking mode.</param>
    public LoopTls(Socket socket)
    {
        Records = new TlsRecordStream(socket);
        Stream = new SslStream(Records, leaveInnerStreamOpen: false);
    }

    /// <summary>The plaintext side. Its synchronous methods block, and are only for the handshake and the hello.</summary>
    public SslStream Stream { get; }

    /// <summary>The encrypted side.</summary>
    public TlsRecordStream Records { get; }

    /// <summary>Appends the encrypted bytes to <see cref="TlsRecordStream.Output"/>.</summary>
    /// <exception cref="IOException">The session has failed.</exception>
    [SuppressMessage("Reliability", "CA2012:Use ValueTasks correctly", Justification = "The write is consumed once, after it completes.")]
    public void Encrypt(ReadOnlyMemory<byte> plaintext)
    {
        var write = Stream.WriteAsync(plaintext);
        if (!write.IsCompleted) throw new IOException("the peer requested a TLS renegotiation, which is not supported");
        write.GetAwaiter().GetResult();
    }

    /// <summary>Decrypts some of the received bytes into a receiver. Returns false if no complete record is left.</summary>
    /// <remarks>After false, the receiver's free space is reserved for the next call, which must pass the same receiver.</remarks>
    /// <exception cref="IOException">A record is invalid, or the peer has closed the session.</exception>
    [SuppressMessage("Reliability", "CA2012:Use ValueTasks correctly", Justification = "The read is consumed once, after it completes.")]
    public bool TryDecrypt(LaneReceiver receiver)
    {
        if (!_isReading) _read = Stream.ReadAsync(receiver.GetMemory());
        _isReading = !_read.IsCompleted;
        if (_isReading) return Records.HasPendingRead ? false : throw new IOException("decryption did not complete on the event loop");
        var count = _read.GetAwaiter().GetResult();
        if (count == 0) throw new IOException("the connection was closed");
        receiver.Advance(count);
        return true;
    }

    /// <summary>Releases the session and closes the socket, without sending anything.</summary>
    public void Dispose() => Stream.Dispose();
}
