using System.Net;
using System.Net.Sockets;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Limits password guesses by client address and user name. Not thread-safe.</summary>
/// <remarks>
/// <para>There is no limit per user across addresses, because anyone could then lock that user out. An attempt is charged before its
/// password is checked, and refunded if it succeeds, so parallel guesses gain nothing.</para>
/// <para>Names share a fixed number of buckets per address, whether or not the users exist. Memory is bounded by forgetting the address
/// that was seen first.</para>
/// </remarks>
internal sealed class LoginThrottle
{
    public const int AddressLimit = 4_096;

    /// <summary>The number of different wrong credentials that are remembered for each address.</summary>
    public const int RejectedLimit = 64;

    private const int NameBuckets = 64;

    private readonly Dictionary<IPAddress, Source> _sources = [];
    private readonly Queue<IPAddress> _order = new();

    public static TokenBucket PerName { get; } = new(Burst: 10, IntervalMilliseconds: 2_000);

    /// <summary>Bounds the CPU time that one address can spend on hashing by trying many names.</summary>
    public static TokenBucket PerAddress { get; } = new(Burst: 30, IntervalMilliseconds: 1_000);

    public int Count => _sources.Count;

    public Attempts For(IPAddress? address, string name)
    {
        var network = NetworkOf(address ?? IPAddress.None);
        if (!_sources.TryGetValue(network, out var source))
        {
            if (_sources.Count == AddressLimit) _sources.Remove(_order.Dequeue());
            _sources.Add(network, source = new Source());
            _order.Enqueue(network);
        }

        // String hashes are randomized per process, so a client cannot choose a name that shares another's bucket.
        return source.Names[(uint)name.GetHashCode(StringComparison.Ordinal) % NameBuckets] ??= new Attempts(source);
    }

    /// <summary>One IPv6 client can use a whole /64 network.</summary>
    private static IPAddress NetworkOf(IPAddress address) =>
        address.IsIPv4MappedToIPv6 ? address.MapToIPv4()
        : address.AddressFamily == AddressFamily.InterNetworkV6 ? new IPAddress([.. address.GetAddressBytes()[..8], .. new byte[8]])
        : address;

    /// <summary>The recent attempts from one address for one bucket of names.</summary>
    internal sealed class Attempts(Source source)
    {
        private double _fullAt;

        /// <summary>
        /// The credentials that were rejected for this address. Repeating them is not a new guess, so clients with outdated passwords do
        /// not lock out their neighbors.
        /// </summary>
        public RecentDigests Rejected => source.Rejected;

        /// <summary>Charges for a guess. False if it must not be checked, even against the cache.</summary>
        public bool TryGuess(long now) => PerName.TryTake(ref _fullAt, now);

        public bool TryHash(long now) => PerAddress.TryTake(ref source.FullAt, now);

        public void RefundGuess() => PerName.Refund(ref _fullAt);

        public void RefundHash() => PerAddress.Refund(ref source.FullAt);
    }

    internal sealed class Source
    {
        private double _fullAt;

        public ref double FullAt => ref _fullAt;

        public RecentDigests Rejected { get; } = new(RejectedLimit);

        public Attempts?[] Names { get; } = new Attempts?[NameBuckets];
    }
}
