using System.Collections.Immutable;
using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>A frequently requested key.</summary>
/// <param name="Key">The key.</param>
/// <param name="PerSecond">The estimated request rate in the last complete window.</param>
internal readonly record struct HotKey(ReadOnlyMemory<byte> Key, double PerSecond);

/// <summary>Finds the most requested keys in bounded memory, sampling one in <see cref="SampledOneIn"/> requests. Thread-safe.</summary>
/// <remarks>
/// Uses the Space-Saving algorithm (Metwally, Agrawal and El Abbadi, 2005). A new key evicts the key with the lowest count and inherits
/// that count as its error bound. With k counters, any key that gets more than 1/k of the samples is guaranteed to be tracked.
/// </remarks>
internal sealed class HotKeys(TimeProvider time)
{
    public const int SampledOneIn = 16;

    private const int Capacity = 64;
    private const int MaximumShown = 10;

    /// <summary>Keys with fewer samples than this, or below the minimum share of all samples, are noise.</summary>
    private const int MinimumSamples = 10;
    private const double MinimumShare = 0.01;

    private readonly Lock _gate = new();
    private readonly Dictionary<Token, KeyCounter> _counters = new(Capacity);
    private ImmutableArray<HotKey> _latest = [];
    private long _begun = time.GetTimestamp();
    private long _samples;

    public TimeSpan Window { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The hottest keys in the last complete window, hottest first.</summary>
    public ImmutableArray<HotKey> Latest
    {
        get
        {
            lock (_gate)
            {
                EndWindow();
                return _latest;
            }
        }
    }

    /// <summary>Counts a sampled request, unless it is for the nodes' own state.</summary>
    public void Note(ReadOnlyMemory<byte> key)
    {
        if (ReservedKeys.IsInternal(key.Span)) return;
        var token = Token.Of(key.Span);
        lock (_gate)
        {
            EndWindow();
            _samples++;
            if (_counters.TryGetValue(token, out var counter))
            {
                counter.Count++;
                return;
            }

            counter = _counters.Count == Capacity ? EvictLowest() : new KeyCounter();
            counter.AssignTo(key.Span);
            _counters.Add(token, counter);
        }
    }

    /// <summary>Returns the counter of the evicted key, for reuse.</summary>
    private KeyCounter EvictLowest()
    {
        var lowestCount = long.MaxValue;
        var lowestToken = default(Token);
        foreach (var (token, counter) in _counters)
        {
            if (counter.Count >= lowestCount) continue;
            lowestCount = counter.Count;
            lowestToken = token;
        }

        _counters.Remove(lowestToken, out var lowest);
        return lowest!;
    }

    private void EndWindow()
    {
        var elapsed = time.GetElapsedTime(_begun);
        if (elapsed < Window) return;
        var threshold = Math.Max(MinimumSamples, _samples * MinimumShare);
        _latest = elapsed >= 2 * Window ? [] :
        [
            .. _counters.Values.Where(counter => counter.Count - counter.Error >= threshold)
                .OrderByDescending(counter => counter.Count).Take(MaximumShown)
                .Select(counter => new HotKey(counter.Key, counter.Count * SampledOneIn / elapsed.TotalSeconds)),
        ];
        _counters.Clear();
        (_samples, _begun) = (0, time.GetTimestamp());
    }

    private sealed class KeyCounter
    {
        private byte[] _buffer = [];

        public ReadOnlyMemory<byte> Key { get; private set; }

        /// <summary>How much of the count may belong to other keys.</summary>
        public long Error { get; private set; }

        public long Count { get; set; }

        /// <summary>Counts the first sample of a key. Copies the key, because the connection reuses the request's buffer.</summary>
        public void AssignTo(ReadOnlySpan<byte> key)
        {
            if (_buffer.Length < key.Length) _buffer = new byte[key.Length];
            key.CopyTo(_buffer);
            Key = _buffer.AsMemory(0, key.Length);
            Error = Count;
            Count++;
        }
    }
}
