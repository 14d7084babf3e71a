using System.Net.NetworkInformation;

namespace AkkaKv.Deployment.Tests;

/// <summary>A bridge that connects the pods to each other and to the test process. Pods have no route to any other network.</summary>
/// <remarks>The bridge is in a sandbox of its own, so the machine gets only one network device, which disappears with that sandbox.</remarks>
internal sealed class PodNetwork : IAsyncDisposable
{
    private const int HostNumber = 254;

    private readonly Sandbox _switch;
    private readonly string _subnet = UnusedSubnet();
    private int _pods;

    private PodNetwork(Sandbox sandbox) => _switch = sandbox;

    /// <summary>The address at which pods reach the test process and the servers that it starts.</summary>
    public string HostAddress => $"{_subnet}.{HostNumber}";

    public static async Task<PodNetwork> CreateAsync()
    {
        var network = new PodNetwork(await Sandbox.CreateAsync("switch"));
        try
        {
            await network.ConnectHostAsync();
            return network;
        }
        catch
        {
            await network.DisposeAsync();
            throw;
        }
    }

    /// <summary>Connects a pod.</summary>
    /// <returns>An address that no pod has had before.</returns>
    public async Task<string> ConnectAsync(Sandbox pod)
    {
        var number = Interlocked.Increment(ref _pods);
        Assert.True(number < HostNumber, "The pod network has no addresses left.");
        await _switch.IpAsync("link", "add", $"pod{number}", "type", "veth", "peer", "name", "eth0", "netns", pod.ProcessId);
        await _switch.IpAsync("link", "set", $"pod{number}", "master", "pods", "up");
        await pod.IpAsync("address", "add", $"{_subnet}.{number}/24", "dev", "eth0");
        await pod.IpAsync("link", "set", "eth0", "up");
        return $"{_subnet}.{number}";
    }

    public ValueTask DisposeAsync() => _switch.DisposeAsync();

    private async Task ConnectHostAsync()
    {
        var device = $"akvk{_switch.ProcessId}";
        await _switch.IpAsync("link", "add", "pods", "up", "type", "bridge");
        await Command.RunAsync("/", "ip", "link", "add", device, "type", "veth", "peer", "name", "host", "netns", _switch.ProcessId);
        await _switch.IpAsync("link", "set", "host", "master", "pods", "up");
        await Command.RunAsync("/", "ip", "address", "add", $"{HostAddress}/24", "dev", device);
        await Command.RunAsync("/", "ip", "link", "set", device, "up");
    }

    private static string UnusedSubnet()
    {
        var used = NetworkInterface.GetAllNetworkInterfaces().SelectMany(device => device.GetIPProperties().UnicastAddresses)
            .Select(unicast => unicast.Address.ToString()).ToList();
        return Enumerable.Range(1, 250).Shuffle().Select(number => $"10.214.{number}")
            .First(subnet => !used.Exists(address => address.StartsWith($"{subnet}.", StringComparison.Ordinal)));
    }
}
