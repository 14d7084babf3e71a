using System.Runtime.InteropServices;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A subscription that matches a message.</summary>
/// <param name="Subscriber">The connection.</param>
/// <param name="Pattern">The matching pattern; null if the connection subscribed to the channel itself.</param>
internal readonly record struct Receiver(Subscriber Subscriber, ReadOnlyMemory<byte>? Pattern);

/// <summary>The subscriptions of one node. It has no socket or clock. Thread-safe.</summary>
/// <remarks>
/// Every message is matched against every distinct pattern. The worst case of that work is charged when a client subscribes, so that no
/// message ever has to be dropped for being too expensive. One connection may use a quarter of each limit.
/// </remarks>
internal sealed class SubscriptionTable(MemoryAccount memory)
{
    /// <summary>The maximum length of a channel or pattern.</summary>
    public const int MaximumNameBytes = 1024;

    /// <summary>Tens of milliseconds for a channel that is the worst case for every pattern.</summary>
    public const long StepsLimit = 8 * 1024 * 1024;

    private const int ConnectionShare = 4;

    private readonly Lock _gate = new();

    private readonly Dictionary<ReadOnlyMemory<byte>, HashSet<Subscriber>>[] _subscribers =
        [new(KeyComparer.Instance), new(KeyComparer.Instance), new(KeyComparer.Instance)];

    private long _removals;

    /// <summary>The number of subscriptions that have ended. While it is unchanged, matched receivers are still subscribed.</summary>
    public long Removals => Volatile.Read(ref _removals);

    /// <summary>The bytes of all subscriptions, and the steps of the distinct patterns.</summary>
    public SubscriptionCost Cost { get; private set; }

    /// <summary>The names that have subscribers.</summary>
    public IReadOnlyCollection<ReadOnlyMemory<byte>> NamesOf(SubscriptionKind kind)
    {
        lock (_gate) return [.. _subscribers[(int)kind].Keys];
    }

    public int CountOf(SubscriptionKind kind, ReadOnlyMemory<byte> name)
    {
        lock (_gate) return _subscribers[(int)kind].GetValueOrDefault(name)?.Count ?? 0;
    }

    /// <summary>Adds all names, and reports each in turn. If they exceed a limit, adds none and returns the reason.</summary>
    public string? AddAll(
        Subscriber subscriber, SubscriptionKind kind, List<ReadOnlyMemory<byte>> names, Action<ReadOnlyMemory<byte>> added)
    {
        lock (_gate)
        {
            if (Validate(subscriber, kind, names) is { } reason) return reason;
            foreach (var name in names)
            {
                Add(subscriber, kind, name);
                added(name);
            }

            return null;
        }
    }

    /// <summary>Why the subscriber cannot add all of these names, as a sentence; null if it can.</summary>
    public string? Validate(Subscriber subscriber, SubscriptionKind kind, IEnumerable<ReadOnlyMemory<byte>> names)
    {
        lock (_gate)
        {
            var (connection, node) = (subscriber.Cost, Cost);
            foreach (var name in names.Distinct(KeyComparer.Instance).Where(name => !subscriber.NamesOf(kind).Contains(name)))
            {
                var cost = SubscriptionCost.Of(kind, name.Span);
                connection += cost;
                node += CountOf(kind, name) == 0 ? cost : cost with { Steps = 0 };
                if (connection.Bytes > memory.Limit / ConnectionShare)
                    return "This connection has too many subscriptions. Use another connection, or raise akkakv.redis.subscription-bytes.";
                if (node.Bytes > memory.Limit)
                    return "This node has too many subscriptions. Use another node, or raise akkakv.redis.subscription-bytes.";
                if (connection.Steps > StepsLimit / ConnectionShare || node.Steps > StepsLimit)
                    return "The subscribed patterns are too expensive to match. Use fewer patterns, or ones whose only '*' is at the end.";
            }

            return null;
        }
    }

    /// <summary>Adds a subscription that has passed <see cref="Validate"/>, unless it exists.</summary>
    public void Add(Subscriber subscriber, SubscriptionKind kind, ReadOnlyMemory<byte> name)
    {
        lock (_gate)
        {
            if (subscriber.NamesOf(kind).Contains(name)) return;
            // The argument may be a slice of a much larger buffer.
            name = name.ToArray();
            subscriber.NamesOf(kind).Add(name);
            ref var subscribers = ref CollectionsMarshal.GetValueRefOrAddDefault(_subscribers[(int)kind], name, out var exists);
            (subscribers ??= []).Add(subscriber);
            var cost = SubscriptionCost.Of(kind, name.Span);
            subscriber.Cost += cost;
            Cost += exists ? cost with { Steps = 0 } : cost;
            memory.Take(cost.Bytes);
            Invariant.Assert(Cost.Bytes <= memory.Limit && Cost.Steps <= StepsLimit);
        }
    }

    public void Remove(Subscriber subscriber, SubscriptionKind kind, ReadOnlyMemory<byte> name)
    {
        lock (_gate)
        {
            if (!RemoveAndTrim(subscriber.NamesOf(kind), name)) return;
            Interlocked.Increment(ref _removals);
            var subscribers = _subscribers[(int)kind][name];
            RemoveAndTrim(subscribers, subscriber);
            if (subscribers.Count == 0) _subscribers[(int)kind].Remove(name);
            var cost = SubscriptionCost.Of(kind, name.Span);
            subscriber.Cost -= cost;
            memory.Return(cost.Bytes);
            Cost -= subscribers.Count == 0 ? cost : cost with { Steps = 0 };
        }
    }

    public void RemoveAll(Subscriber subscriber)
    {
        foreach (var kind in Enum.GetValues<SubscriptionKind>())
        {
            foreach (var name in subscriber.NamesOf(kind).ToList()) Remove(subscriber, kind, name);
        }

        Invariant.Assert(subscriber.IsEmpty);
    }

    /// <summary>Adds the receivers of a message to a list, those of the channel first. Returns the steps that the patterns took.</summary>
    public long Match(ChannelMessage message, List<Receiver> receivers)
    {
        lock (_gate)
        {
            var kind = message.IsSharded ? SubscriptionKind.ShardChannel : SubscriptionKind.Channel;
            if (_subscribers[(int)kind].TryGetValue(message.Channel, out var direct))
            {
                foreach (var subscriber in direct) receivers.Add(new Receiver(subscriber, null));
            }

            if (message.IsSharded) return 0;
            var steps = long.MaxValue;
            foreach (var (pattern, subscribers) in _subscribers[(int)SubscriptionKind.Pattern])
            {
                if (!Glob.IsMatch(pattern.Span, message.Channel.Span, ref steps)) continue;
                foreach (var subscriber in subscribers) receivers.Add(new Receiver(subscriber, pattern));
            }

            return long.MaxValue - steps;
        }
    }

    /// <summary>Shrinks a set that is mostly empty, because the memory limit counts only the subscriptions that exist.</summary>
    private static bool RemoveAndTrim<T>(HashSet<T> set, T item)
    {
        if (!set.Remove(item)) return false;
        if (set.Count < set.Capacity / 4) set.TrimExcess();
        return true;
    }
}
