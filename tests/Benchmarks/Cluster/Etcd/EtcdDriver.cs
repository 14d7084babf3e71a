using AkkaKv.Benchmarks.Etcd;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace AkkaKv.Benchmarks;

/// <summary>
/// etcd's native API. A read with R=1 is serializable and served from the member's local copy; any other read is linearizable.
/// </summary>
internal sealed class EtcdDriver : IClusterDriver
{
    public const string NotFound = "NotFound";

    private readonly GrpcChannel[] _channels;
    private readonly KV.KVClient[] _clients;
    private readonly TimeSpan _timeout;

    public EtcdDriver(EtcdServers servers, TimeSpan timeout)
        : this(servers.Addresses, timeout)
    {
    }

    public EtcdDriver(IEnumerable<string> addresses, TimeSpan timeout)
    {
        _timeout = timeout;
        var options = new GrpcChannelOptions { MaxReconnectBackoff = TimeSpan.FromSeconds(1) };
        _channels = [.. addresses.Select(address => GrpcChannel.ForAddress(address, options))];
        _clients = [.. _channels.Select(channel => new KV.KVClient(channel))];
    }

    public int? Connections => null;

    public async ValueTask<Answer> PutAsync(int lane, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, int w)
    {
        try
        {
            var request = new PutRequest { Key = UnsafeByteOperations.UnsafeWrap(key), Value = UnsafeByteOperations.UnsafeWrap(value) };
            await ClientOf(lane).PutAsync(request, deadline: Deadline()).ResponseAsync.ConfigureAwait(false);
            return Answer.Done;
        }
        catch (RpcException failure)
        {
            return Answer.Failed(failure.StatusCode.ToString());
        }
    }

    public async ValueTask<Answer> GetAsync(int lane, ReadOnlyMemory<byte> key, int r)
    {
        try
        {
            var request = new RangeRequest { Key = UnsafeByteOperations.UnsafeWrap(key), Serializable = r == 1 };
            var response = await ClientOf(lane).RangeAsync(request, deadline: Deadline()).ResponseAsync.ConfigureAwait(false);
            return response.Kvs is [var only] ? new Answer(only.Value.Memory, null) : Answer.Failed(NotFound);
        }
        catch (RpcException failure)
        {
            return Answer.Failed(failure.StatusCode.ToString());
        }
    }

    public Task<TxnResponse> TransactAsync(int lane, TxnRequest request) => ClientOf(lane).TxnAsync(request, deadline: Deadline()).ResponseAsync;

    public ValueTask DisposeAsync()
    {
        foreach (var channel in _channels)
            channel.Dispose();
        return ValueTask.CompletedTask;
    }

    private KV.KVClient ClientOf(int lane) => _clients[lane % _clients.Length];

    private DateTime Deadline() => DateTime.UtcNow + _timeout;
}
