using System.Buffers;
using System.Net;
using System.Net.Sockets;

namespace AkkaKv.Benchmarks;

/// <summary>A TCP connection that carries one exchange at a time and reuses its buffers. It reconnects after it is closed.</summary>
internal sealed class PlainConnection(IPEndPoint address) : IDisposable
{
    private const int ResponseLimitBytes = 32 * 1024;

    /// <summary>After this much idle time, the server may have closed the connection.</summary>
    private const long StaleMilliseconds = 1_000;

    private readonly ArrayBufferWriter<byte> _request = new();
    private readonly byte[] _response = new byte[ResponseLimitBytes];
    private CancellationTokenSource _timeout = new();
    private Socket? _socket;
    private long _lastUsed;

    /// <summary>Returns the outcome, or null if the response is incomplete. The outcome must not refer to the buffer.</summary>
    public delegate Answer? Parser(ReadOnlySpan<byte> received);

    /// <summary>The buffer for the next request.</summary>
    public IBufferWriter<byte> Request => _request;

    public async Task ConnectAsync(CancellationToken stop)
    {
        Close();
        _socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await _socket.ConnectAsync(address, stop).ConfigureAwait(false);
    }

    /// <summary>Sends the request and receives its response. Any failure closes the connection, which discards unread bytes.</summary>
    public async ValueTask<Answer> ExchangeAsync(Parser parse)
    {
        _timeout.CancelAfter(IClusterDriver.Timeout);
        try
        {
            if (_socket is null || (Environment.TickCount64 - _lastUsed > StaleMilliseconds && _socket.Poll(0, SelectMode.SelectRead)))
                await ConnectAsync(_timeout.Token).ConfigureAwait(false);
            for (var unsent = _request.WrittenMemory; !unsent.IsEmpty;)
                unsent = unsent[await _socket!.SendAsync(unsent, _timeout.Token).ConfigureAwait(false)..];

            for (var length = 0; length < _response.Length;)
            {
                var received = await _socket!.ReceiveAsync(_response.AsMemory(length), _timeout.Token).ConfigureAwait(false);
                if (received == 0)
                    return Fail("ConnectionClosed");
                length += received;
                if (parse(_response.AsSpan(0, length)) is { } answer)
                    return answer.Failure is null ? answer : Fail(answer.Failure);
            }

            return Fail("ResponseTooLarge");
        }
        catch (SocketException failure)
        {
            return Fail(failure.SocketErrorCode.ToString());
        }
        catch (OperationCanceledException)
        {
            return Fail("Timeout");
        }
        finally
        {
            _request.ResetWrittenCount();
            _lastUsed = Environment.TickCount64;
            if (!_timeout.TryReset())
            {
                _timeout.Dispose();
                _timeout = new CancellationTokenSource();
            }
        }
    }

    public void Dispose()
    {
        Close();
        _timeout.Dispose();
    }

    private Answer Fail(string kind)
    {
        Close();
        return Answer.Failed(kind);
    }

    private void Close()
    {
        _socket?.Dispose();
        _socket = null;
    }
}
