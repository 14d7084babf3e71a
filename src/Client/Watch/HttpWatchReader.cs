using System.Globalization;

namespace AkkaKv.Protocol;

/// <summary>Reads the streamed response to a watch over HTTP, and detects that the node has gone silent.</summary>
internal sealed class HttpWatchReader : IDisposable
{
    /// <summary>The node counts as silent after this many keep-alive intervals without any data.</summary>
    private const int SilentIntervals = 2;

    /// <summary>The limit applies to each part, so that a large batch on a slow link is not mistaken for silence.</summary>
    private const int PartBytes = 64 * 1024;

    private readonly HttpResponseMessage _response;
    private readonly CancellationTokenSource _silence;
    private readonly TimeSpan _limit;
    private Stream? _body;

    /// <param name="response">A successful response, which this reader disposes.</param>
    /// <param name="silence">Canceled when the node is silent.</param>
    public HttpWatchReader(HttpResponseMessage response, CancellationTokenSource silence)
    {
        (_response, _silence) = (response, silence);
        var text = response.Headers.TryGetValues(BatchFormat.KeepAliveHeader, out var values) ? values.First() : null;
        var interval = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds) ? milliseconds : 15_000;
        _limit = TimeSpan.FromMilliseconds(Math.Clamp((long)SilentIntervals * interval, 2000, int.MaxValue));
    }

    /// <exception cref="IOException">The connection has ended.</exception>
    /// <exception cref="InvalidDataException">The response is malformed.</exception>
    /// <exception cref="OperationCanceledException">The node is silent, or the watch has ended.</exception>
    public async ValueTask<ClientReply> ReadAsync()
    {
        _body ??= await _response.Content.ReadAsStreamAsync(_silence.Token).ConfigureAwait(false);
        var header = await ReadAsync(BatchFormat.HeaderBytes).ConfigureAwait(false);
        var body = await ReadAsync(BatchFormat.BodyLength(header)).ConfigureAwait(false);
        // The time that the consumer spends on a batch is not silence.
        _silence.CancelAfter(Timeout.InfiniteTimeSpan);
        var kind = BatchFormat.ReadItem(header, body).Kind;
        return ProtocolCodec.Decode(kind, body) as ClientReply ?? throw new InvalidDataException("it sent a request");
    }

    public void Dispose() => _response.Dispose();

    private async ValueTask<byte[]> ReadAsync(int length)
    {
        var bytes = new byte[length];
        for (var at = 0; at < length; at += PartBytes)
        {
            _silence.CancelAfter(_limit);
            await _body!.ReadExactlyAsync(bytes.AsMemory(at, Math.Min(PartBytes, length - at)), _silence.Token).ConfigureAwait(false);
        }

        return bytes;
    }
}
