using System.Diagnostics;
using System.Net.NetworkInformation;

namespace AkkaKv.Cluster.Tests;

/// <summary>Connects groups of <see cref="NetworkNamespaces"/> as data centers, with a delay and limited bandwidth.</summary>
/// <remarks>
/// Hosts send the packets for other data centers to a TAP device, and this process forwards them, because not every kernel has netem.
/// Each direction between two data centers has its own bandwidth and a bounded queue, like a router's port. Thread-safe.
/// </remarks>
internal sealed class WideAreaNetwork : IDisposable
{
    public const int MegabitsPerSecond = 50;

    private const string Mac = "02:00:00:00:00:fd";
    private const int EthernetHeaderBytes = 14;

    // The last bytes of the IPv4 addresses in a frame.
    private const int SourceOffset = EthernetHeaderBytes + 15;
    private const int TargetOffset = EthernetHeaderBytes + 19;

    public static readonly TimeSpan DefaultRoundTrip = TimeSpan.FromMilliseconds(80);

    private static readonly TimeSpan QueueLimit = TimeSpan.FromMilliseconds(100);

    /// <summary>The target MAC address of the frames to forward. The bridge also floods others to the device.</summary>
    private static readonly byte[] MacBytes = PhysicalAddress.Parse(Mac).GetAddressBytes();

    private readonly NetworkNamespaces _network;
    private readonly IReadOnlyList<string> _dataCenters;
    private readonly TapDevice _tap;
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly Thread _sender;

    // Guards all fields below.
    private readonly object _gate = new();
    private readonly PriorityQueue<byte[], TimeSpan> _inFlight = new();
    private readonly Dictionary<(string? From, string? To), TimeSpan> _busyUntil = [];
    private TimeSpan _roundTrip = DefaultRoundTrip;
    private string? _isolated;
    private string? _locationOfTests;
    private long _bytes;
    private bool _isStopped;

    /// <param name="network">The hosts.</param>
    /// <param name="dataCenters">The data center of each host.</param>
    public WideAreaNetwork(NetworkNamespaces network, IReadOnlyList<string> dataCenters)
    {
        _network = network;
        _dataCenters = dataCenters;
        _tap = network.AddTap();
        foreach (var (from, origin) in dataCenters.Index())
        {
            foreach (var (to, _) in dataCenters.Index().Where(host => host.Item != origin)) network.Redirect(from, to, Mac);
        }

        _sender = new Thread(Send) { IsBackground = true };
        _sender.Start();
        new Thread(Receive) { IsBackground = true }.Start();
    }

    /// <summary>The size of all IP packets that have been forwarded, in all directions.</summary>
    public long Bytes
    {
        get
        {
            lock (_gate) return _bytes;
        }
    }

    public void SetRoundTrip(TimeSpan roundTrip)
    {
        lock (_gate) _roundTrip = roundTrip;
    }

    /// <summary>Drops all packets to and from a data center, and restores the links of any other.</summary>
    public void Isolate(string dataCenter)
    {
        lock (_gate) _isolated = dataCenter;
    }

    public void Heal()
    {
        lock (_gate) _isolated = null;
    }

    /// <summary>Puts this process and its clients into a data center. With null, as at first, it reaches every host directly.</summary>
    public void MoveTestsTo(string? dataCenter)
    {
        lock (_gate) _locationOfTests = dataCenter;
        foreach (var (host, location) in _dataCenters.Index())
        {
            var isRemote = dataCenter is not null && location != dataCenter;
            _network.Redirect(NetworkNamespaces.Tests, host, isRemote ? Mac : NetworkNamespaces.MacOf(host));
            _network.Redirect(host, NetworkNamespaces.Tests, isRemote ? Mac : NetworkNamespaces.MacOf(NetworkNamespaces.Tests));
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isStopped = true;
            Monitor.Pulse(_gate);
        }

        _sender.Join();
        _tap.Dispose();
    }

    private void Receive()
    {
        var buffer = new byte[ushort.MaxValue];
        while (_tap.Read(buffer) is > 0 and var length)
        {
            if (buffer.AsSpan(0, length).StartsWith(MacBytes) && IsIPv4(buffer)) Enqueue(buffer[..length]);
        }
    }

    private void Enqueue(byte[] frame)
    {
        var source = frame[SourceOffset] - 1;
        var target = frame[TargetOffset] - 1;
        PhysicalAddress.Parse(NetworkNamespaces.MacOf(target)).GetAddressBytes().CopyTo(frame, 0);
        MacBytes.CopyTo(frame, MacBytes.Length);
        var bytes = frame.Length - EthernetHeaderBytes;
        lock (_gate)
        {
            var link = (From: LocationOf(source), To: LocationOf(target));
            if (_isolated is not null && (link.From == _isolated || link.To == _isolated)) return;
            var now = _clock.Elapsed;
            var start = TimeSpan.FromTicks(Math.Max(now.Ticks, _busyUntil.GetValueOrDefault(link).Ticks));
            if (start - now > QueueLimit) return;
            var end = start + TimeSpan.FromMicroseconds(8.0 * bytes / MegabitsPerSecond);
            _busyUntil[link] = end;
            _bytes += bytes;
            _inFlight.Enqueue(frame, end + _roundTrip / 2);
            if (_inFlight.Peek() == frame) Monitor.Pulse(_gate);
        }
    }

    private void Send()
    {
        while (TakeDueFrame() is { } frame) _tap.Write(frame);
    }

    /// <summary>Waits until a frame is due; null once the network has been disposed.</summary>
    private byte[]? TakeDueFrame()
    {
        lock (_gate)
        {
            while (!_isStopped)
            {
                if (!_inFlight.TryPeek(out _, out var due))
                {
                    Monitor.Wait(_gate);
                    continue;
                }

                var milliseconds = (int)Math.Ceiling((due - _clock.Elapsed).TotalMilliseconds);
                if (milliseconds <= 0) return _inFlight.Dequeue();
                Monitor.Wait(_gate, milliseconds);
            }

            return null;
        }
    }

    private string? LocationOf(int host) => host == NetworkNamespaces.Tests ? _locationOfTests : _dataCenters[host];

    private static bool IsIPv4(byte[] frame) => frame[EthernetHeaderBytes - 2] == 0x08 && frame[EthernetHeaderBytes - 1] == 0x00;
}
