using System.Buffers;
using System.Net;
using System.Net.Sockets;
using AkkaKv.Protocol;
using Microsoft.AspNetCore.Connections;

namespace AkkaKv.Node.Tests;

/// <summary>The test plays Kestrel's part at one end of a loopback connection, and the client's at the other.</summary>
public sealed class LoopHttpConnectionTests : IDisposable
{
    /// <summary>More than the pipes and the socket buffers hold.</summary>
    private static readonly byte[] Large = [.. Enumerable.Range(0, 8 * 1024 * 1024).Select(index => (byte)(index % 251))];

    private readonly EventLoop _loop = new("test");
    private readonly Socket _client = new(SocketType.Stream, ProtocolType.Tcp) { SendBufferSize = 65536, ReceiveBufferSize = 65536 };
    private readonly CancellationTokenSource _limit = new(Eventually.Limit);
    private readonly LoopHttpConnection _connection;

    public LoopHttpConnectionTests()
    {
        using var listener = new Socket(SocketType.Stream, ProtocolType.Tcp) { SendBufferSize = 65536, ReceiveBufferSize = 65536 };
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        _client.Connect(listener.LocalEndPoint!);
        _connection = new LoopHttpConnection(listener.Accept(), _loop, MemoryPool<byte>.Shared);
    }

    public void Dispose()
    {
        _client.Dispose();
        _connection.Abort();
        _loop.Dispose();
        _limit.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Output_should_flow_while_the_input_is_full_and_both_should_arrive_intact(bool resumesOnLoop)
    {
        _connection.ResumesOnLoop = resumesOnLoop;
        await using var client = new NetworkStream(_client);
        var upload = client.WriteAsync(Large, _limit.Token).AsTask();
        var download = _connection.Transport.Output.WriteAsync(Large, _limit.Token).AsTask();
        var received = new byte[Large.Length];
        await client.ReadExactlyAsync(received, _limit.Token);
        await download;
        Assert.True(received.AsSpan().SequenceEqual(Large));
        Assert.False(upload.IsCompleted);

        received = new byte[Large.Length];
        await _connection.Transport.Input.AsStream().ReadExactlyAsync(received, _limit.Token);
        await upload;
        Assert.True(received.AsSpan().SequenceEqual(Large));
    }

    [Fact]
    public async Task Dispose_should_send_the_remaining_output_before_it_closes()
    {
        var write = _connection.Transport.Output.WriteAsync(Large, _limit.Token).AsTask();
        Assert.False(write.IsCompleted);
        var disposal = _connection.DisposeAsync().AsTask();
        await using var client = new NetworkStream(_client);
        using var received = new MemoryStream();
        await client.CopyToAsync(received, _limit.Token);
        Assert.True(received.ToArray().AsSpan().SequenceEqual(Large));
        await Eventually.CompletesAsync(disposal, "the connection is disposed");
    }

    [Fact]
    public async Task Client_that_closes_should_end_the_input()
    {
        _client.Shutdown(SocketShutdown.Send);
        Assert.True((await _connection.Transport.Input.ReadAsync(_limit.Token)).IsCompleted);
        await Eventually.HoldsAsync(() => _connection.ConnectionClosed.IsCancellationRequested, "the connection is closed");
    }

    [Fact]
    public async Task Reset_should_be_detected_while_the_input_is_full()
    {
        // The input pipe holds 1 MiB, and the socket buffers hold the rest.
        await _client.SendAsync(Large.AsMemory(0, 1024 * 1024 + 16 * 1024), _limit.Token);
        _client.Close(timeout: 0);
        await Eventually.HoldsAsync(() => _connection.ConnectionClosed.IsCancellationRequested, "the connection is closed");
        await Eventually.CompletesAsync(_connection.DisposeAsync().AsTask(), "the connection is disposed");
    }

    [Fact]
    public async Task Abort_should_release_a_pending_read_and_a_blocked_write()
    {
        var read = _connection.Transport.Input.ReadAsync(_limit.Token).AsTask();
        var write = _connection.Transport.Output.WriteAsync(Large, _limit.Token).AsTask();
        _connection.Abort();
        await Assert.ThrowsAsync<ConnectionAbortedException>(() => read);
        Assert.True((await write).IsCompleted);
        await Eventually.CompletesAsync(_connection.DisposeAsync().AsTask(), "the connection is disposed");
    }
}
