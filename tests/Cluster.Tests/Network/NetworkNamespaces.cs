using System.Diagnostics;
using System.Globalization;

namespace AkkaKv.Cluster.Tests;

/// <summary>
/// Simulates hosts with network namespaces, each with its own address, on a bridge that this process can also reach. A link can be cut in
/// one or both directions, which drops packets silently.
/// </summary>
/// <remarks>
/// A link is cut by setting a wrong MAC address for the peer, so packets vanish as they would with a broken switch. A reject route would
/// notify the sender. A firewall would be one more dependency, so only <see cref="LosePackets"/> needs one.
/// </remarks>
internal sealed class NetworkNamespaces : IDisposable
{
    /// <summary>The host number of this process, which is outside the namespaces.</summary>
    public const int Tests = 253;

    private const string UnusedMac = "02:00:00:00:00:fe";

    /// <summary>Subnets are unique within this process, and the random start makes collisions with other processes unlikely.</summary>
    private static readonly int FirstSubnet = Random.Shared.Next(250);
    private static int _made;

    private readonly string _id = Random.Shared.Next(0x1000, 0xFFFF).ToString("x4", CultureInfo.InvariantCulture);
    private readonly int _subnet = (FirstSubnet + Interlocked.Increment(ref _made)) % 250 + 1;
    private readonly int _hosts;

    /// <summary>Creates fully connected hosts, numbered from 0.</summary>
    public NetworkNamespaces(int hosts)
    {
        _hosts = hosts;
        Run("link", "add", Bridge, "address", MacOf(Tests), "type", "bridge");
        Run("addr", "add", $"{AddressOf(Tests)}/24", "dev", Bridge);
        Run("link", "set", Bridge, "up");
        for (var host = 0; host < hosts; host++)
        {
            Run("netns", "add", NameOf(host));
            Run("link", "add", Wire(host), "type", "veth", "peer", "name", "eth0", "address", MacOf(host), "netns", NameOf(host));
            Run("link", "set", Wire(host), "master", Bridge, "up");
            Run("-n", NameOf(host), "addr", "add", $"{AddressOf(host)}/24", "dev", "eth0");
            Run("-n", NameOf(host), "link", "set", "eth0", "up");
            Run("-n", NameOf(host), "link", "set", "lo", "up");
        }
    }

    /// <summary>How long tests keep a network partitioned.</summary>
    public static TimeSpan PartitionTime { get; } = TestSize.Seconds("AKKAKV_PARTITION_SECONDS", 10);

    private string Bridge => $"akv{_id}";

    /// <summary>The namespace of a host, as <c>ip netns exec</c> takes it.</summary>
    public string NameOf(int host) => $"akv{_id}n{Text(host)}";

    /// <summary>The address of a host.</summary>
    public string AddressOf(int host) => $"10.213.{Text(_subnet)}.{Text(host + 1)}";

    /// <summary>The MAC address of a host.</summary>
    public static string MacOf(int host) => FormattableString.Invariant($"02:00:00:00:01:{host + 1:x2}");

    /// <summary>Drops all packets from one host to another.</summary>
    public void Cut(int from, int to) => Redirect(from, to, UnusedMac);

    /// <summary>Drops all packets from a host to this process.</summary>
    public void CutFromTests(int host) => Cut(host, Tests);

    /// <summary>Sends all packets from one host to another to a MAC address on the bridge, until <see cref="Heal"/>.</summary>
    public void Redirect(int from, int to, string mac)
    {
        string[] entry = ["neigh", "replace", AddressOf(to), "lladdr", mac, "nud", "permanent", "dev"];
        Run(from == Tests ? [.. entry, Bridge] : ["-n", NameOf(from), .. entry, "eth0"]);
    }

    /// <summary>Connects a new TAP device to the bridge.</summary>
    public TapDevice AddTap()
    {
        var tap = new TapDevice($"akv{_id}tap");
        Run("link", "set", tap.Name, "master", Bridge, "up");
        return tap;
    }

    /// <summary>Partitions the network into two sides.</summary>
    public void Separate(int[] left, int[] right)
    {
        foreach (var one in left)
        {
            foreach (var other in right)
            {
                Cut(one, other);
                Cut(other, one);
            }
        }
    }

    /// <summary>Randomly drops this percentage of every host's incoming packets; 0 for none.</summary>
    public void LosePackets(int percent)
    {
        for (var host = 0; host < _hosts; host++)
        {
            var rule = percent == 0 ? "" : $"iifname eth0 numgen random mod 100 < {Text(percent)} drop;";
            Run(
                "netns", "exec", NameOf(host), "nft",
                $"add table inet loss; delete table inet loss; table inet loss {{ chain in {{ type filter hook input priority 0; {rule} }}; }}");
        }
    }

    /// <summary>Restores all links.</summary>
    public void Heal()
    {
        for (var host = 0; host < _hosts; host++) Run("-n", NameOf(host), "neigh", "flush", "all", "nud", "permanent");
    }

    /// <summary>Removes the network. Stop all processes in the namespaces first.</summary>
    public void Dispose()
    {
        for (var host = 0; host < _hosts; host++) Run("netns", "del", NameOf(host));
        Run("link", "del", Bridge);
    }

    private string Wire(int host) => $"akv{_id}v{Text(host)}";

    private static void Run(params string[] arguments)
    {
        using var process = Process.Start(Command.StartInfo("ip", arguments))!;
        var error = process.StandardError.ReadToEnd();
        process.WaitForExit();
        if (process.ExitCode != 0) throw new InvalidOperationException($"ip {string.Join(' ', arguments)}: {error}");
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
