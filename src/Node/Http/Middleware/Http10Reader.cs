using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Connections;

namespace AkkaKv.Node;

/// <summary>Adds <c>Content-Length: 0</c> to an HTTP/1.0 PUT or POST without a body.</summary>
/// <remarks>
/// nginx forwards <c>curl -X PUT '/kv/name?value=john'</c> in that form, and Kestrel rejects it before any middleware runs. Only the
/// first request of a connection is inspected, because nginx does not reuse HTTP/1.0 connections. As a reader, this class runs under
/// Kestrel's own timeouts.
/// </remarks>
internal sealed class Http10Reader(PipeReader inner) : PipeReader
{
    /// <summary>Below the size of the connection's input buffer. Longer headers are passed on unchanged.</summary>
    private const int HeadLimitBytes = 192 * 1024;

    private bool _isInspected;
    private bool _isSubstituting;

    public static ConnectionDelegate Install(ConnectionDelegate next) => async connection =>
    {
        var transport = connection.Transport;
        connection.Transport = new DuplexPipe(new Http10Reader(transport.Input), transport.Output);
        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            connection.Transport = transport;
        }
    };

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        _isInspected ? inner.ReadAsync(cancellationToken) : InspectAsync(cancellationToken);

    public override bool TryRead(out ReadResult result)
    {
        result = default;
        return _isInspected && inner.TryRead(out result);
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        // The substitute is one complete request, which Kestrel either consumes or rejects.
        if (_isSubstituting) _isSubstituting = false;
        else inner.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => inner.CancelPendingRead();

    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    private async ValueTask<ReadResult> InspectAsync(CancellationToken cancellationToken)
    {
        _isInspected = true;
        while (true)
        {
            var read = await inner.ReadAsync(cancellationToken).ConfigureAwait(false);
            var buffer = read.Buffer;
            switch (read.IsCanceled || buffer.Length > HeadLimitBytes ? false : NeedsLength(buffer))
            {
                case true:
                    byte[] request = [.. buffer.Slice(0, buffer.Length - 2).ToArray(), .. "Content-Length: 0\r\n\r\n"u8];
                    inner.AdvanceTo(buffer.End);
                    _isSubstituting = true;
                    return new ReadResult(new ReadOnlySequence<byte>(request), isCanceled: false, isCompleted: false);
                case null when !read.IsCompleted:
                    inner.AdvanceTo(buffer.Start, buffer.End);
                    break;
                default:
                    return read;
            }
        }
    }

    /// <summary>Null if more bytes are needed to decide.</summary>
    private static bool? NeedsLength(ReadOnlySequence<byte> buffer)
    {
        var reader = new SequenceReader<byte>(buffer);
        if (!reader.IsNext((byte)'P')) return false;
        if (!reader.TryReadTo(out ReadOnlySpan<byte> line, (byte)'\n')) return null;
        if (!line.EndsWith(" HTTP/1.0\r"u8)) return false;
        // Without a value in the query, a body may still follow, and the PUT would store an empty value in its place.
        if (line.StartsWith("PUT "u8) && line.IndexOf("value="u8) < 0) return false;
        while (reader.TryReadTo(out line, (byte)'\n'))
        {
            if (line is [(byte)'\r']) return reader.End;
            var colon = line.IndexOf((byte)':');
            if (colon < 0 || Ascii.EqualsIgnoreCase(line[..colon], "Content-Length"u8)
                || Ascii.EqualsIgnoreCase(line[..colon], "Transfer-Encoding"u8))
            {
                return false;
            }
        }

        return null;
    }
}
