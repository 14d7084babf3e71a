using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Security.Authentication;

namespace AkkaKv.Protocol;

/// <summary>A TLS session that encrypts and decrypts in memory, so that an event loop can do all the I/O. Not thread-safe.</summary>
[SuppressMessage("Reliability", "CA2012:Use ValueTasks correctly", Justification = "Each result is consumed once, after it completes.")]
internal sealed class LoopTlsSession : IDisposable
{
    private ValueTask<int>? _read;

    public LoopTlsSession() => Stream = new SslStream(Records, leaveInnerStreamOpen: false);

    /// <summary>The plaintext side, on which the owner runs the handshake.</summary>
    public SslStream Stream { get; }

    /// <summary>The encrypted side.</summary>
    public TlsRecordStream Records { get; } = new();

    /// <summary>True for the exceptions that a failed session throws.</summary>
    public static bool IsFailure(Exception e) => e is IOException or AuthenticationException or InvalidOperationException;

    /// <summary>Appends the encrypted bytes to <see cref="TlsRecordStream.Output"/>.</summary>
    public void Encrypt(ReadOnlyMemory<byte> plaintext)
    {
        var write = Stream.WriteAsync(plaintext);
        if (!write.IsCompleted) throw new IOException("the peer requested a TLS renegotiation, which is not supported");
        write.GetAwaiter().GetResult();
    }

    /// <summary>Returns the number of decrypted bytes; 0 if the peer has ended the session, and -1 if no record is complete.</summary>
    /// <remarks>After -1, the session keeps the buffer, and the next call must pass the same one.</remarks>
    public int Decrypt(Memory<byte> buffer)
    {
        var read = _read ??= Stream.ReadAsync(buffer);
        if (!read.IsCompleted) return Records.HasPendingRead ? -1 : throw NotCompleted();
        _read = null;
        return read.GetAwaiter().GetResult();
    }

    /// <summary>Like <see cref="Decrypt"/>, but waits with a zero-byte read, so that connections can share the buffer.</summary>
    public int DecryptShared(Memory<byte> buffer)
    {
        if (Decrypt(Memory<byte>.Empty) < 0) return -1;
        var count = Decrypt(buffer);
        return count >= 0 ? count : throw NotCompleted();
    }

    public void Dispose() => Stream.Dispose();

    private static IOException NotCompleted() => new("decryption did not complete on the event loop");
}
