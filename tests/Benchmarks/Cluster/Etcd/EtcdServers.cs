using System.Globalization;
using AkkaKv.Benchmarks.Etcd;
using AkkaKv.Testing;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace AkkaKv.Benchmarks;

/// <summary>Three members with etcd's defaults: a majority fsyncs each write before it is acknowledged.</summary>
internal sealed class EtcdServers : ServerGroup, IFaultTarget
{
    public const string Program = "etcd";

    private const int Members = 3;

    // etcd keeps every version of a row, so a long run would exceed the default quota of 2 GiB.
    private const long QuotaBytes = 8L << 30;

    private readonly int[] _clientPorts = ReservePorts();
    private readonly int[] _peerPorts = ReservePorts();
    private readonly ServerProcess[] _members = new ServerProcess[Members];
    private readonly string _folder;

    private EtcdServers(string folder) => _folder = folder;

    public IReadOnlyList<string> Addresses => [.. _clientPorts.Select(Url)];

    public IEnumerable<ServerProcess> Running => _members;

    public static Task<ServerGroup> StartAsync(string folder, CancellationToken stop)
    {
        var group = new EtcdServers(folder);
        return StartedAsync(group, () =>
        {
            for (var member = 0; member < Members; member++)
                group.StartMember(member);
            return group.WaitUntilHealthyAsync(stop);
        });
    }

    public async Task<ServerProcess> ChooseVictimAsync(CancellationToken stop)
    {
        ServerProcess? leader = null;
        await WaitAsync(FindLeaderAsync, "a member to become the leader", stop);
        return leader!;

        async Task<bool> FindLeaderAsync()
        {
            for (var member = 0; member < Members && leader is null; member++)
            {
                using var channel = GrpcChannel.ForAddress(Addresses[member]);
                var status = await new Maintenance.MaintenanceClient(channel)
                    .StatusAsync(new StatusRequest(), deadline: DateTime.UtcNow + IClusterDriver.Timeout, cancellationToken: stop);
                if (status.Leader == status.Header.MemberId)
                    leader = _members[member];
            }

            return leader is not null;
        }
    }

    public async Task RestartAsync(ServerProcess server)
    {
        await StopAsync(server);
        StartMember(Array.IndexOf(_members, server));
    }

    public async Task WaitUntilHealthyAsync(CancellationToken stop)
    {
        foreach (var address in Addresses)
        {
            using var channel = GrpcChannel.ForAddress(address);
            var client = new KV.KVClient(channel);
            await WaitAsync(() => AnswersAsync(client), $"{address} to serve a linearizable read", stop);
        }
    }

    private void StartMember(int member)
    {
        var name = $"e{member + 1}";
        var own = Path.Combine(_folder, name);
        _members[member] = ServerProcess.Start(
            name,
            Program,
            own,
            [
                "--name", name, "--data-dir", Path.Combine(own, "data"), "--logger", "zap", "--log-level", "warn",
                "--listen-client-urls", Url(_clientPorts[member]), "--advertise-client-urls", Url(_clientPorts[member]),
                "--listen-peer-urls", Url(_peerPorts[member]), "--initial-advertise-peer-urls", Url(_peerPorts[member]),
                "--initial-cluster", string.Join(',', Enumerable.Range(0, Members).Select(other => $"e{other + 1}={Url(_peerPorts[other])}")),
                "--initial-cluster-state", "new", "--initial-cluster-token", "akkakv-benchmark",
                "--quota-backend-bytes", QuotaBytes.ToString(CultureInfo.InvariantCulture),
            ]);
        Add(_members[member]);
    }

    private static async Task<bool> AnswersAsync(KV.KVClient client)
    {
        try
        {
            await client.RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("ready") }, deadline: DateTime.UtcNow.AddSeconds(1));
            return true;
        }
        catch (RpcException)
        {
            return false;
        }
    }

    private static int[] ReservePorts() => [.. Enumerable.Range(LoopbackPorts.Reserve(Members), Members)];

    private static string Url(int port) => string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{port}");
}
